// SPDX-License-Identifier: Apache-2.0
import type { Health } from '../../model/parts.ts';
import { valueText } from '../format.ts';
import { Icon } from './icon.tsx';

/** A thin bar for a share from 0 to 1. The number must be written beside it. */
export const Meter = ({ share, health = 'neutral' }: { share: number; health?: Health }) => (
  <span class="meter" data-health={health}>
    <span style={{ width: `${Math.min(Math.max(share, 0), 1) * 100}%` }} />
  </span>
);

/** One part of a whole. */
export interface Share {
  readonly label: string;
  readonly count: number;
  readonly health: Health;
}

/** A whole divided into parts, with a legend of those that occur. */
export const Breakdown = ({ shares }: { shares: readonly Share[] }) => {
  const present = shares.filter(({ count }) => count > 0);
  return (
    <div class="breakdown">
      <div class="bar">
        {present.map(({ label, count, health }) => (
          <span key={label} data-health={health} style={{ flexGrow: count }} />
        ))}
      </div>
      <ul>
        {present.map(({ label, count, health }) => (
          <li key={label} data-health={health}>
            <Icon name={health} />
            <strong>{valueText(count, 'count')}</strong> {label}
          </li>
        ))}
      </ul>
    </div>
  );
};
