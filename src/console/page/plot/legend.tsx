// SPDX-License-Identifier: Apache-2.0
import type { Plot } from '../../model/plot.ts';
import { capitalized, clockText, valueText } from '../format.ts';
import { seriesColors, WINDOW_HEALTH } from './colors.ts';
import { AXIS_PX, RIGHT_PX } from './geometry.ts';

/** Names everything that is drawn. */
export const Legend = ({ plot }: { plot: Plot }) => {
  const { series, usual, limits, windows, unit } = plot;
  const colors = seriesColors(plot);
  return (
    <ul class="legend">
      {series.map(({ label, role }, index) => (
        <li key={index}>
          <span class={`swatch ${role}`} style={{ color: `var(--${colors[index]})` }} />
          {label}
        </li>
      ))}
      {usual && (
        <li>
          <span class="swatch area usual" />
          Usual range:{' '}
          {[...new Set([usual.low, usual.high].map((value) => valueText(value, unit)))].join(
            ' to ',
          )}
        </li>
      )}
      {limits.map(({ label, value }, index) => (
        <li key={`limit-${index}`}>
          <span class="swatch limit" />
          {capitalized(label)} {valueText(value, unit)}
        </li>
      ))}
      {windows.map(({ label, result, fromMs, toMs }, index) => (
        <li
          key={`window-${index}`}
          data-window={result}
          title={`${clockText(fromMs)} to ${clockText(toMs)}`}
        >
          <span class="swatch area" data-health={WINDOW_HEALTH[result]} />
          {capitalized(label)}: {result}
        </li>
      ))}
    </ul>
  );
};

/** The values under the pointer, beside it. */
export const Readout = ({ plot, index, width }: { plot: Plot; index: number; width: number }) => {
  const atMs = plot.timesMs[index];
  if (atMs === undefined) return null;
  const colors = seriesColors(plot);
  const x = AXIS_PX + (index / Math.max(plot.timesMs.length - 1, 1)) * (width - AXIS_PX - RIGHT_PX);
  return (
    <div
      class="readout"
      style={x > width / 2 ? { right: `${width - x + 12}px` } : { left: `${x + 12}px` }}
      aria-hidden="true"
    >
      <strong>{clockText(atMs)}</strong>
      {plot.series.map(({ label, role, values }, line) => (
        <p key={line}>
          <span class={`swatch ${role}`} style={{ color: `var(--${colors[line]})` }} />
          <span class="grow">{label}</span>
          <strong>{valueText(values[index], plot.unit)}</strong>
        </p>
      ))}
    </div>
  );
};
