// Draws points with Chart.js.

import {
  BarController,
  BarElement,
  CategoryScale,
  Chart,
  LinearScale,
  LineElement,
  PointElement,
  ScatterController,
  Tooltip,
} from "chart.js";
import { visible } from "../control-characters";
import type { Kind, Point } from "./series";

Chart.register(
  BarController,
  BarElement,
  CategoryScale,
  LinearScale,
  LineElement,
  PointElement,
  ScatterController,
  Tooltip,
);

// These colours can be read on dark and on light ground, so a plot stays as it is when the theme changes.
const INK = "#1a9c94";
Chart.defaults.color = "#74808c";
Chart.defaults.borderColor = "#74808c30";
Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;

interface Drawing {
  kind: Kind;
  x: string;
  y: string;
  points: Point[];
}

/** Draws a plot, which stays until `signal` ends it. */
export function draw(canvas: HTMLCanvasElement, { kind, x, y, points }: Drawing, signal: AbortSignal): void {
  const hasBars = kind === "bars" || kind === "histogram";
  const title = (text: string): object => ({ display: true, text: visible(text) });
  const dataset = hasBars
    ? { data: points.map(({ y }) => y), categoryPercentage: kind === "bars" ? 0.85 : 1, maxBarThickness: 120 }
    : { data: points, showLine: kind === "line", pointRadius: kind === "line" ? 0 : 2, borderWidth: 1.5 };
  const chart = new Chart<"bar" | "scatter">(canvas, {
    type: hasBars ? "bar" : "scatter",
    data: {
      labels: hasBars ? points.map(({ label }) => visible(label)) : undefined,
      datasets: [{ ...dataset, backgroundColor: INK, borderColor: INK }],
    },
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "nearest", axis: kind === "points" ? "xy" : "x", intersect: false },
      scales: {
        x: {
          title: title(x),
          grid: { display: !hasBars },
          ticks: kind === "bars" ? {} : { maxRotation: 0, autoSkipPadding: 16 },
        },
        y: { title: title(y) },
      },
    },
  });
  signal.addEventListener("abort", () => chart.destroy());
}
