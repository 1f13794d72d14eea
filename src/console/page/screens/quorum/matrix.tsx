// SPDX-License-Identifier: Apache-2.0
import type { QuorumMatrix } from '../../../model/quorum.ts';
import { Status } from '../../ui/status.tsx';
import { Scroller } from '../../ui/table.tsx';

const LINKS = {
  connected: { health: 'ok', text: 'Reaches' },
  disconnected: { health: 'critical', text: 'No link' },
  unknown: { health: 'unknown', text: 'Unknown' },
} as const;

/** Which members reach each other, as each of them reports it. */
export const Matrix = ({ matrix: { leader, members } }: { matrix: QuorumMatrix }) => (
  <Scroller label="Links between members">
    <table class="matrix" aria-label="Links between members: each row is what one member reports">
      <thead>
        <tr>
          <th scope="col">Reported by</th>
          {members.map(({ name }) => (
            <th key={name} scope="col" class="link-cell">
              to {name}
            </th>
          ))}
          <th scope="col">Probe</th>
        </tr>
      </thead>
      <tbody>
        {members.map(({ name, state, note, links }) => (
          <tr key={name}>
            <th scope="row">
              {name} {name === leader && <span class="tag">Leader</span>}
            </th>
            {links.map((link, index) =>
              link === 'self' ? (
                <td key={index} class="link-cell muted">
                  itself
                </td>
              ) : (
                <td key={index} class="link-cell" data-health={LINKS[link].health}>
                  <Status {...LINKS[link]} isPlain />
                </td>
              ),
            )}
            <td>
              <Status {...state} isPlain />
              <p class="muted small">{note}</p>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  </Scroller>
);
