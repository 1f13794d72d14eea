// SPDX-License-Identifier: Apache-2.0
import type { Plot } from '../../model/plot.ts';
import { capitalized, clockText } from '../format.ts';
import { MARKER_COLORS } from './colors.ts';
import { AXIS_PX, placeLabels, RIGHT_PX, timeRange } from './geometry.ts';

const ROW_PX = 20;
/** Enough for the widest of the usual fonts, DejaVu Sans in bold. */
const CHARACTER_PX = 8.2;
/** The time and the padding. */
const EXTRA_PX = 76;
const MAX_LABEL_PX = 320;

/** Names each vertical line, above the plot. These are text rather than pixels, so they can be read and copied. */
export const MarkerLabels = ({ plot, width }: { plot: Plot; width: number }) => {
  const [fromMs, toMs] = timeRange(plot);
  const areaWidth = width - AXIS_PX - RIGHT_PX;
  const markers = plot.markers
    .filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
    .map((marker) => {
      const x = Math.round(((marker.atMs - fromMs) / (toMs - fromMs)) * areaWidth);
      const room = Math.min(Math.max(x, areaWidth + RIGHT_PX - x), MAX_LABEL_PX);
      return { ...marker, x, width: Math.min(marker.label.length * CHARACTER_PX + EXTRA_PX, room) };
    });
  const places = placeLabels(markers, areaWidth);
  const rows = Math.max(0, ...places.map(({ row }) => row + 1));
  return (
    <div class="markers" style={{ height: `${rows * ROW_PX}px` }}>
      {markers.map(({ kind, label, atMs, x, width: labelWidth }, index) => (
        <div
          key={index}
          data-marker={kind}
          class={places[index]?.isFlipped ? 'flipped' : undefined}
          style={{
            color: `var(--${MARKER_COLORS[kind]})`,
            left: `${AXIS_PX + x}px`,
            height: `${((places[index]?.row ?? 0) + 1) * ROW_PX}px`,
          }}
        >
          <p style={{ maxWidth: `${labelWidth}px` }} title={label}>
            <strong>{capitalized(label)}</strong> <span>{clockText(atMs)}</span>
          </p>
        </div>
      ))}
    </div>
  );
};
