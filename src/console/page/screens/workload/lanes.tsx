// SPDX-License-Identifier: Apache-2.0
import { useRef } from 'preact/hooks';
import type { Lane, TimelineEntry } from '../../../model/workload.ts';
import { clockText, tickText } from '../../format.ts';
import { useWidth } from '../../state/use-width.ts';

/** An entry with the number that it has in the lanes and in the table. */
export type NumberedEntry = TimelineEntry & { readonly number: number };

const LANES: readonly (readonly [Lane, string])[] = [
  ['rollouts', 'Rollouts'],
  ['autoscalers', 'Autoscalers'],
  ['users', 'Users'],
  ['kubelet', 'Kubelet'],
  ['homeostat', 'Homeostat'],
];

const DOT_PX = 24;
const SEVERITY = ['critical', 'warning', 'unknown', 'ok', 'neutral'] as const;

/** Groups entries whose dots would overlap; oldest first. */
const groupsOf = (entries: readonly NumberedEntry[], overlapMs: number) => {
  const groups: { first: NumberedEntry; all: NumberedEntry[] }[] = [];
  for (const entry of entries.toSorted((a, b) => a.atMs - b.atMs || a.number - b.number)) {
    const last = groups.at(-1);
    const reach = last && last.all.length > 1 ? 2 * overlapMs : overlapMs;
    if (last && entry.atMs - last.first.atMs < reach) last.all.push(entry);
    else groups.push({ first: entry, all: [entry] });
  }
  return groups;
};

/** Shows who acted when. The table below it has the same content as text. */
export const Lanes = (props: {
  entries: readonly NumberedEntry[];
  fromMs: number;
  toMs: number;
}) => {
  const { entries, fromMs, toMs } = props;
  const axis = useRef<HTMLDivElement>(null);
  const width = Math.max(useWidth(axis), 1);
  const spanMs = toMs - fromMs;
  const percent = (ms: number) => Math.min(Math.max((ms - fromMs) / spanMs, 0), 1) * 100;
  const ticks = width > 500 ? [0, 0.25, 0.5, 0.75, 1] : [0, 1];
  return (
    <div
      class="lanes"
      role="img"
      aria-label="The changes in the table below, in one lane for each actor"
    >
      {LANES.map(([lane, title]) => {
        const own = entries.filter((entry) => entry.lane === lane);
        return (
          <div key={lane} class="lane" data-lane={lane}>
            <span>{title}</span>
            <div>
              {own
                .filter(({ times }) => times > 1)
                .map(({ number, health, sinceMs, atMs }) => (
                  <span
                    key={`period-${number}`}
                    class="period"
                    data-health={health}
                    style={{ left: `${percent(sinceMs)}%`, right: `${100 - percent(atMs)}%` }}
                  />
                ))}
              {groupsOf(own, (DOT_PX / width) * spanMs).map(({ first, all }) => (
                <span
                  key={first.number}
                  class="dot"
                  data-health={SEVERITY.find((health) =>
                    all.some((each) => each.health === health),
                  )}
                  title={all
                    .map(({ number, atMs, what }) => `${number}. ${clockText(atMs)} ${what}`)
                    .join('\n')}
                  style={{ left: `${percent(first.atMs)}%` }}
                >
                  {all.length > 1 ? `${first.number}–${all.at(-1)?.number}` : first.number}
                </span>
              ))}
            </div>
          </div>
        );
      })}
      <div ref={axis} class="axis">
        {ticks.map((share) => (
          <span key={share}>{tickText(fromMs + share * spanMs, spanMs)}</span>
        ))}
      </div>
    </div>
  );
};
