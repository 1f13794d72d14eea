// SPDX-License-Identifier: Apache-2.0
import type { Badge } from '../../model/parts.ts';
import { Icon } from './icon.tsx';

/** A state as a colored label; `isPlain` drops the background, for dense tables. */
export const Status = ({ health, text, isPlain = false }: Badge & { isPlain?: boolean }) => (
  <span class={isPlain ? 'status' : 'status pill'} data-health={health}>
    <Icon name={health} />
    {text}
  </span>
);
