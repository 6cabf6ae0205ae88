// Draws points with Chart.js.

import {
  BarController,
  BarElement,
  CategoryScale,
  Chart,
  Legend,
  LinearScale,
  LineElement,
  PointElement,
  ScatterController,
  Tooltip,
} from "chart.js";
import { visible } from "../control-characters";
import { COLOURS, checkGroups, type Kind, type Point } from "./series";

Chart.register(
  BarController,
  BarElement,
  CategoryScale,
  Legend,
  LinearScale,
  LineElement,
  PointElement,
  ScatterController,
  Tooltip,
);

// These colours can be read on dark and on light ground, so a plot stays as it is when the theme changes.
Chart.defaults.color = "#74808c";
Chart.defaults.borderColor = "#74808c30";
Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;

interface Drawing {
  kind: Kind;
  x: string;
  y: string;
  points: Point[];
}

/** Returns the places of bars: one for each label, and a further one each time that a group has the label again. */
function placesOf(points: Point[]): { labels: string[]; places: Map<Point, number> } {
  const [labels, places, taken, seen] = [
    [] as string[],
    new Map<Point, number>(),
    new Map<string, number>(),
    new Map<string, number>(),
  ];
  for (const point of points) {
    const pair = JSON.stringify([point.label, point.group]);
    seen.set(pair, (seen.get(pair) ?? 0) + 1);
    const place = `${seen.get(pair)} ${point.label}`;
    if (!taken.has(place)) taken.set(place, labels.push(visible(point.label)) - 1);
    places.set(point, taken.get(place) ?? 0);
  }
  return { labels, places };
}

/** Draws a plot, which stays until `signal` ends it. */
export function draw(canvas: HTMLCanvasElement, { kind, x, y, points }: Drawing, signal: AbortSignal): void {
  const hasBars = kind === "bars" || kind === "histogram";
  const title = (text: string): object => ({ display: true, text: visible(text) });
  const groups = [...Map.groupBy(points, ({ group }) => group)].sort(([a = ""], [b = ""]) =>
    a.localeCompare(b, "en", { numeric: true }),
  );
  checkGroups(groups.length);
  const { labels, places } = placesOf(hasBars ? points : []);
  const datasets = groups.map(([group, own], index) => {
    const heights = labels.map((): number | null => null);
    for (const point of hasBars ? own : []) heights[places.get(point) ?? 0] = point.y;
    const shape = hasBars
      ? {
          data: heights,
          categoryPercentage: kind === "bars" ? 0.85 : 1,
          maxBarThickness: 120,
          skipNull: true,
        }
      : { data: own, showLine: kind === "line", pointRadius: kind === "line" ? 0 : 2, borderWidth: 1.5 };
    return {
      ...shape,
      label: visible(group ?? ""),
      backgroundColor: COLOURS[index],
      borderColor: COLOURS[index],
    };
  });
  const chart = new Chart<"bar" | "scatter", (number | null)[] | Point[]>(canvas, {
    type: hasBars ? "bar" : "scatter",
    data: { labels: hasBars ? labels : undefined, datasets },
    options: {
      animation: false,
      maintainAspectRatio: false,
      plugins: { legend: { display: groups[0]?.[0] !== undefined } },
      interaction: { mode: "nearest", axis: kind === "points" ? "xy" : "x", intersect: false },
      scales: {
        x: {
          title: title(x),
          stacked: kind === "histogram",
          grid: { display: !hasBars },
          ticks: kind === "bars" ? {} : { maxRotation: 0, autoSkipPadding: 16 },
        },
        y: { title: title(y), stacked: kind === "histogram" },
      },
    },
  });
  signal.addEventListener("abort", () => chart.destroy());
}
