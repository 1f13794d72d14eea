// SPDX-License-Identifier: Apache-2.0
/** Whether clients can write, and whether a failover would work. A verdict names one fault, and can hide either. */
import { type Progress, primaryOf } from './progress.ts';

type Ability = Readonly<{ status: 'True' | 'False' | 'Unknown'; message: string }>;

export type Abilities = Readonly<Record<'writable' | 'failoverReady', Ability>>;

const yes = (message: string): Ability => ({ status: 'True', message });
const no = (message: string): Ability => ({ status: 'False', message: message.slice(0, 1024) });
const unknown = (message: string): Ability => ({ status: 'Unknown', message });

const NOT_SEEN = unknown('no agreed primary is observed');
export const UNKNOWN_ABILITIES: Abilities = { writable: NOT_SEEN, failoverReady: NOT_SEEN };

/** Finds the primary if it refuses writes. Without an agreement, every other member must be known not to be one. */
export const refusingPrimary = ({ authority, members }: Progress) => {
  const [only, another] = members.filter(({ name, answer, role }) =>
    authority.kind === 'named'
      ? name === authority.name
      : answer !== 'closed' && role !== 'replica',
  );
  return another === undefined && only?.writeRefusal !== undefined ? only : undefined;
};

const writable = (progress: Progress): Ability => {
  const refusing = refusingPrimary(progress);
  if (refusing !== undefined) return no(`${refusing.name} ${refusing.writeRefusal}`);
  const primary = primaryOf(progress);
  if (primary === undefined) return NOT_SEEN;
  const { name, writeDoubt } = primary;
  const standby = progress.members.find(
    ({ isSynchronous, condition }) => isSynchronous && condition === 'Cut',
  );
  if (standby !== undefined)
    return unknown(`commits may be waiting for ${standby.name}, which is cut off`);
  return writeDoubt === undefined
    ? yes(`${name} shows no reason to refuse writes`)
    : unknown(`${name} is the primary, but ${writeDoubt}`);
};

const failoverReady = (progress: Progress): Ability => {
  const { members, cannotFailOver, failoverObstacle: obstacle, inProgress } = progress;
  if (cannotFailOver !== undefined) return no(cannotFailOver);
  if (obstacle !== undefined) return (obstacle.isCertain ? no : unknown)(obstacle.message);
  if (inProgress !== undefined) return unknown(inProgress);
  const primary = primaryOf(progress) ?? refusingPrimary(progress);
  if (primary === undefined) return NOT_SEEN;
  const candidates = members.filter(
    (each) =>
      each !== primary &&
      each.answer !== 'closed' &&
      each.mayLead !== false &&
      each.reachesStore !== false,
  );
  if (candidates.length === 0) return no('no running replica could be promoted');
  const needsStandby = progress.handover.successor === 'synchronous';
  return candidates.some(
    (each) => each.condition === 'CaughtUp' && (each.isSynchronous || !needsStandby),
  )
    ? yes('a replica has caught up and may be promoted')
    : unknown('no replica that may be promoted is seen to have caught up');
};

export const abilitiesOf = (progress: Progress, hasNoPrimary: boolean): Abilities => ({
  writable: hasNoPrimary ? no('there is no primary') : writable(progress),
  failoverReady: failoverReady(progress),
});
