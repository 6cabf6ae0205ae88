// Scrolling through more rows than an element can be high.

import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

export const ROW_PX = 28;
/** The longest way of the scrollbar: browsers cut elements off at 17 or 33 million pixels. */
const TRAVEL_PX_MAX = 4_000_000;

interface Scrolling {
  /** The first row in sight. */
  first: number;
  /** The number of whole rows that fit below the headings. */
  fitting: number;
  /** The height of the content that gives the scrollbar its way. */
  heightPx: number;
  scrollTo: (first: number) => void;
}

/** Maps the scrollbar of an element to rows. Beyond its longest way, a pixel stands for more than it shows. */
export function useScrolling(frame: RefObject<HTMLElement | null>, rows: number): Scrolling {
  const [framePx, setFramePx] = useState(0);
  const [first, setFirst] = useState(0);
  const exact = useRef({ row: 0, scrollTop: 0 });
  const fitting = Math.max(Math.floor(framePx / ROW_PX) - 1, 1);
  const last = Math.max(rows - fitting, 0);
  const travelPx = Math.min(last * ROW_PX, TRAVEL_PX_MAX);

  const moved = (row: number): void => {
    exact.current = { row: Math.max(Math.min(row, last), 0), scrollTop: frame.current?.scrollTop ?? 0 };
    setFirst(Math.round(exact.current.row));
  };
  const scrollTo = (row: number): void => {
    frame.current?.scrollTo({ top: last && (row / last) * travelPx });
    moved(row);
  };

  useLayoutEffect(() => {
    const element = frame.current;
    if (!element) return;
    scrollTo(exact.current.row);
    const observer = new ResizeObserver(() => setFramePx(element.clientHeight));
    observer.observe(element);
    element.onscroll = () => {
      const { scrollTop } = element;
      if (scrollTop !== exact.current.scrollTop)
        moved(scrollTop > travelPx - 1 ? last : (scrollTop / travelPx) * last);
    };
    // Left to the browser, one notch of the wheel would skip rows.
    element.onwheel = (event) => {
      if (travelPx < TRAVEL_PX_MAX || event.ctrlKey || event.shiftKey) return;
      event.preventDefault();
      element.scrollLeft += event.deltaX;
      scrollTo(exact.current.row + event.deltaY / (event.deltaMode ? 1 : ROW_PX));
    };
    return () => observer.disconnect();
  }, [last, framePx]);

  return { first, fitting, heightPx: framePx + travelPx, scrollTo };
}
