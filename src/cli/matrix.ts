// SPDX-License-Identifier: Apache-2.0
import type { QuorumGroupStatus } from '../api/quorum-group.ts';
import { linkOf } from '../console/views/quorum-state.ts';
import type { Page } from './page.ts';

const CELLS = { self: '-', disconnected: 'CUT', connected: 'up', unknown: '?' } as const;

/** Draws which members of a group reach each other. */
export const printMatrix = (
  page: Page,
  { members, leader }: Pick<QuorumGroupStatus, 'members' | 'leader'>,
): void => {
  const names = members.map(({ name }) => name);
  if (members.length > 0) {
    page.line();
    page.table(
      ['MEMBER', 'PROBE', ...names],
      members.map((each) => [
        each.name === leader ? `${leader} (leader)` : each.name,
        each.state,
        ...names.map((peer) => CELLS[linkOf(each, peer)]),
      ]),
    );
  }
  for (const { name, note } of members)
    if (note !== undefined) page.beside(0, [], `${name}: ${note}`);
};
