// SPDX-License-Identifier: Apache-2.0
import type { QuorumGroupStatus } from '../api/quorum-group.ts';
import type { Page } from './page.ts';

const cell = (
  { name, reaches, misses }: QuorumGroupStatus['members'][number],
  peer: string,
): string => {
  if (peer === name) return '-';
  if (misses.includes(peer)) return 'CUT';
  return reaches.includes(peer) ? 'up' : '?';
};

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
        ...names.map((peer) => cell(each, peer)),
      ]),
    );
  }
  for (const { name, note } of members)
    if (note !== undefined) page.beside(0, [], `${name}: ${note}`);
};
