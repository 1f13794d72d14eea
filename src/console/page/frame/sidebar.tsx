// SPDX-License-Identifier: Apache-2.0
import type { Health } from '../../model/parts.ts';
import type { SessionView } from '../../model/session.ts';
import { valueText } from '../format.ts';
import { useNavigation } from '../state/navigation.ts';
import { Disclosure } from '../ui/disclosure.tsx';
import { Icon } from '../ui/icon.tsx';
import { Link } from '../ui/link.tsx';
import { Status } from '../ui/status.tsx';

const SECTIONS = [
  ['overview', 'Overview'],
  ['approvals', 'Approvals'],
  ['map', 'Service map'],
  ['workloads', 'Workloads'],
  ['policies', 'Policies'],
  ['quorum', 'Quorum'],
] as const;

const Count = ({ count, health, of }: { count: number | null; health: Health; of: string }) =>
  count === 0 ? null : (
    <span class="count" data-health={count === null ? 'unknown' : health} title={of}>
      {count === null ? '?' : valueText(count, 'count')}
      <span class="visually-hidden"> {of}</span>
    </span>
  );

const Source = ({ source }: Pick<SessionView, 'source'>) =>
  source.kind === 'cluster' ? (
    <div>
      <p>Operator</p>
      <Status {...source.operator} isPlain />
      <p>{source.operator.detail}</p>
    </div>
  ) : (
    <Disclosure summary="Limits of a replay">
      {() => source.notes.map((note) => <p key={note}>{note}</p>)}
    </Disclosure>
  );

/** The navigation, with the state of the operator. */
export const Sidebar = ({ session }: { session: SessionView | null }) => {
  const [first = 'overview'] = useNavigation().route.path;
  const current = first === 'incidents' ? 'overview' : first;
  const isWatchOnly = session?.source.kind === 'cluster' && session.source.watch !== undefined;
  const sections = SECTIONS.filter(([name]) => !isWatchOnly || name !== 'approvals');
  return (
    <nav class="sidebar" aria-label="Screens">
      <p class="brand">
        <img src="/icon.svg" alt="" width="24" height="24" />
        Homeostat
      </p>
      <ul>
        {sections.map(([name, title]) => (
          <li key={name}>
            <Link path={name === 'overview' ? [] : [name]} isCurrent={name === current}>
              <Icon name={name} />
              {title}
              {session && name === 'overview' && (
                <Count count={session.openIncidents} health="critical" of="open Incidents" />
              )}
              {session && name === 'approvals' && (
                <Count count={session.pendingApprovals} health="warning" of="pending" />
              )}
            </Link>
          </li>
        ))}
      </ul>
      {session && (
        <div class="about">
          <Source source={session.source} />
          <p>Version {session.version}</p>
        </div>
      )}
    </nav>
  );
};
