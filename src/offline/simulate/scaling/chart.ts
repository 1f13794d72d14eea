// SPDX-License-Identifier: Apache-2.0
/** Draws what several autoscalers made of one demand, as one SVG without scripts or fonts of its own. */

/** One line of a panel; one value for each point in time, NaN for none. */
export interface Line {
  readonly colour: string;
  readonly values: readonly number[];
}

/** One picture below the other, all over the same time. */
export interface Panel {
  readonly title: string;
  readonly unit: string;
  readonly lines: readonly Line[];
  /** A level that is drawn across, with its name. */
  readonly level?: { readonly value: number; readonly name: string };
  /** What is higher is cut off here. */
  readonly most?: number;
  /** In pixels. */
  readonly height: number;
}

/** What stands beside the name of each autoscaler. */
export interface LegendRow {
  readonly name: string;
  readonly colour: string;
  readonly figures: readonly string[];
}

/** A whole drawing. */
export interface Chart {
  readonly title: string;
  readonly subtitle: string;
  readonly columns: readonly string[];
  readonly legend: readonly LegendRow[];
  readonly panels: readonly Panel[];
  /** Seconds between two points. */
  readonly stepSeconds: number;
}

const WIDTH = 1_120;
const LEFT = 64;
const RIGHT = 40;
const GAP = 38;
const ROW = 22;
const INK = '#1f2933';
const SOFT = '#6b7785';
const GRID = '#e3e8ee';

const escaped = (text: string): string =>
  text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

const text = (x: number, y: number, content: string, more = ''): string =>
  `<text x="${x}" y="${y}" ${more}>${escaped(content)}</text>`;

/** Round steps (1, 2 or 5 times a power of ten), of which at most so many make up a range. */
const roundStep = (range: number, steps: number): number => {
  const rough = range / steps;
  const power = 10 ** Math.floor(Math.log10(rough));
  return power * ([1, 2, 5].find((each) => each * power >= rough) ?? 10);
};

const short = (value: number): string =>
  value >= 10_000 ? `${value / 1_000}k` : String(Number(value.toPrecision(6)));

const TIME_STEPS = [1, 5, 10, 30, 60, 120, 360, 720, 1_440, 2_880, 10_080];

const timeName = (minutes: number): string => {
  const [days, hours, rest] = [
    Math.floor(minutes / 1_440),
    Math.floor(minutes / 60) % 24,
    minutes % 60,
  ];
  const clock = `${String(hours).padStart(2, '0')}:${String(rest).padStart(2, '0')}`;
  return days === 0 ? clock : hours + rest === 0 ? `day ${days + 1}` : `day ${days + 1}, ${clock}`;
};

interface Frame {
  readonly top: number;
  readonly height: number;
  readonly points: number;
  readonly highest: number;
}

const path = (values: readonly number[], { top, height, points, highest }: Frame): string => {
  const parts: string[] = [];
  let isDrawing = false;
  values.forEach((value, i) => {
    if (!Number.isFinite(value)) {
      isDrawing = false;
      return;
    }
    const x = LEFT + ((WIDTH - LEFT - RIGHT) * i) / Math.max(1, points - 1);
    const y = top + height * (1 - Math.min(1, value / highest));
    parts.push(`${isDrawing ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`);
    isDrawing = true;
  });
  return parts.join('');
};

const grid = (panel: Panel, { top, height, highest }: Frame, step: number): string => {
  const lines: string[] = [];
  for (let value = 0; value <= highest * 1.0001; value += step) {
    const y = (top + height * (1 - value / highest)).toFixed(1);
    lines.push(`<path d="M${LEFT} ${y}H${WIDTH - RIGHT}" stroke="${GRID}"/>`);
    lines.push(text(LEFT - 8, Number(y) + 4, short(value), `text-anchor="end" fill="${SOFT}"`));
  }
  if (panel.level !== undefined && panel.level.value <= highest) {
    const y = top + height * (1 - panel.level.value / highest);
    const at = `M${LEFT} ${y.toFixed(1)}H${WIDTH - RIGHT}`;
    lines.push(`<path d="${at}" stroke="${INK}" stroke-dasharray="5 4"/>`);
    lines.push(text(WIDTH - RIGHT + 4, y + 4, panel.level.name, `fill="${INK}"`));
  }
  return lines.join('\n');
};

const drawPanel = (panel: Panel, top: number, points: number): string => {
  const seen = panel.lines.flatMap(({ values }) => values.filter(Number.isFinite));
  const most = Math.max(
    seen.reduce((a, b) => Math.max(a, b), 0),
    panel.level?.value ?? 0,
    1e-9,
  );
  const top0 = panel.most ?? most;
  const { height } = panel;
  const step = roundStep(top0, Math.max(1, Math.round(height / 45)));
  const highest = panel.most === undefined ? Math.ceil((top0 / step) * 0.9999) * step : top0;
  const frame: Frame = { top, height, points, highest };
  const lines = panel.lines.map(
    ({ values, colour }) =>
      `<path d="${path(values, frame)}" fill="none" stroke="${colour}" stroke-width="1.6" stroke-linejoin="round"/>`,
  );
  const title = text(LEFT, top - 12, panel.title, `font-weight="600" fill="${INK}"`);
  const unit = text(WIDTH - RIGHT, top - 12, panel.unit, `text-anchor="end" fill="${SOFT}"`);
  return [title, unit, grid(panel, frame, step), ...lines].join('\n');
};

const timeAxis = (top: number, bottom: number, minutes: number): string => {
  const step =
    TIME_STEPS.find((each) => minutes / each <= 9) ?? Math.ceil(minutes / 9 / 10_080) * 10_080;
  const marks: string[] = [];
  for (let at = 0; at <= minutes; at += step) {
    const x = LEFT + ((WIDTH - LEFT - RIGHT) * at) / minutes;
    marks.push(`<path d="M${x.toFixed(1)} ${top}V${bottom}" stroke="${GRID}"/>`);
    const anchor = at === 0 ? 'start' : x > WIDTH - 60 ? 'end' : 'middle';
    marks.push(text(x, bottom + 18, timeName(at), `text-anchor="${anchor}" fill="${SOFT}"`));
  }
  return marks.join('\n');
};

const drawLegend = ({ columns, legend }: Chart, top: number): string => {
  const place = (column: number): number => 370 + 165 * column;
  const heads = columns.map((name, i) =>
    text(place(i), top, name, `text-anchor="end" fill="${SOFT}"`),
  );
  const rows = legend.map(({ name, colour, figures }, row) => {
    const y = top + ROW * (row + 1);
    const line = `<path d="M${LEFT} ${y - 4}h22" stroke="${colour}" stroke-width="3"/>`;
    const cells = figures.map((figure, i) => text(place(i), y, figure, 'text-anchor="end"'));
    return [line, text(LEFT + 30, y, name, 'font-weight="600"'), ...cells].join('\n');
  });
  return [...heads, ...rows].join('\n');
};

/** Writes the drawing. */
export const drawChart = (chart: Chart): string => {
  const points = Math.max(
    0,
    ...chart.panels.flatMap(({ lines }) => lines.map((line) => line.values.length)),
  );
  const legendTop = 88;
  const first = legendTop + ROW * (chart.legend.length + 1) + 32;
  let bottom = first - GAP;
  const tops = chart.panels.map((panel) => {
    const top = bottom + GAP;
    bottom = top + panel.height;
    return top;
  });
  const height = bottom + 36;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" font-family="system-ui, 'Segoe UI', 'DejaVu Sans', sans-serif" font-size="12.5" fill="${INK}" role="img">`,
    `<title>${escaped(chart.title)}</title>`,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    text(LEFT, 34, chart.title, 'font-size="19" font-weight="700"'),
    text(LEFT, 56, chart.subtitle, `fill="${SOFT}"`),
    drawLegend(chart, legendTop),
    timeAxis(first, bottom, ((points - 1) * chart.stepSeconds) / 60),
    ...chart.panels.map((panel, i) => drawPanel(panel, tops[i] ?? 0, points)),
    '</svg>\n',
  ].join('\n');
};
