// SPDX-License-Identifier: Apache-2.0
// Judges what was seen of a scenario.
import type { Played } from './play.ts';
import type { Scenario } from './scenario.ts';

const VERDICT_MS = 90_000;
/** From the verdict until stale replicas get no new connections. */
const REMEDY_MS = 60_000;

/** For each stage that has a verdict: how long it took. `undefined`: it never came. */
export const verdictTimesMs = ({ stages }: Scenario, seen: Played) =>
  stages.flatMap(({ verdict }, index) => {
    if (verdict === undefined) return [];
    const { fromMs, toMs } = seen.stages[index]!;
    const first = seen.statuses.find(
      ({ said }, at) =>
        said.verdict === verdict && (seen.statuses[at + 1]?.atMs ?? Infinity) > fromMs,
    );
    return [first && first.atMs < toMs ? Math.max(0, first.atMs - fromMs) : undefined];
  });

/** Lists the fences, reloads, restarts and handovers that the operator has recorded. */
export const changesOf = ({ statuses }: Played) => {
  const { moves = [], memberChanges = [] } = statuses.at(-1)?.said ?? {};
  return [
    ...moves.map((move) => ({ ...move, action: 'Move', member: '' })),
    ...memberChanges,
  ].filter(
    // A crash can come between the record and the request. The witness counts the fences on the servers.
    ({ action, outcome }) =>
      outcome !== 'Cancelled' && !(action === 'Fence' && outcome === 'NotDone'),
  );
};

const listed = (...flaws: readonly (string | false | undefined)[]): readonly string[] =>
  flaws.filter((flaw) => typeof flaw === 'string');

/** Of a run without a policy: says so if the recipe has not caused the fault. */
export const flawsOfRecipe = ({ harm }: Scenario, seen: Played): readonly string[] => {
  const { fromMs } = seen.stages.at(-1)!;
  const isShown = {
    'stale reads': seen.staleReadsAtMs.some((atMs) => atMs > fromMs + 45_000),
    'lost writes': seen.lostWrites > 15,
    outage: seen.outageMs.service > 60_000,
  };
  return listed(harm !== undefined && !isShown[harm] && `the fault caused no lasting ${harm}`);
};

const flawsOfVerdicts = (scenario: Scenario, seen: Played): readonly string[] => {
  const wanted = scenario.stages.flatMap(({ verdict }) => verdict ?? []);
  const timesMs = verdictTimesMs(scenario, seen);
  const { fromMs, toMs } = seen.stages[0]!;
  const dueMs = fromMs + (timesMs[0] ?? 0) + REMEDY_MS;
  const late = seen.staleReadsAtMs.filter((atMs) => atMs > dueMs && atMs < toMs);
  const atEnd = seen.statuses.findLast(({ atMs }) => atMs < toMs)?.said.verdict;
  return listed(
    ...timesMs.map((ms = Infinity, at) => ms > VERDICT_MS && `no ${wanted[at]} within 90 s`),
    wanted.length > 0 && seen.incidents.length === 0 && 'no Incident',
    // Without a primary there is nothing to compare a replica with.
    wanted.length > 0 &&
      wanted[0] !== 'NoPrimary' &&
      late.length > 0 &&
      `${late.length} stale reads a minute after the verdict`,
    scenario.isCured &&
      !seen.statuses.some(
        ({ atMs, said }) => said.verdict === 'Healthy' && atMs > dueMs - REMEDY_MS && atMs < dueMs,
      ) &&
      `not cured a minute after the verdict, and ${atEnd} at the end`,
  );
};

const endsCaughtUp = ({ statuses, stages }: Played) =>
  statuses
    .findLast(({ atMs }) => atMs < stages.at(-1)!.toMs)
    ?.said.members?.every(({ state }) => state === 'Serving');

/** Of a run with a policy: lists what the operator has said or done wrong, or left undone. */
export const flawsOf = (scenario: Scenario, seen: Played): readonly string[] => {
  const { does = [], promotions = 0, restarts = [] } = scenario;
  const changes = changesOf(seen).map(({ action, member }) => `${action} ${member}`.trim());
  const mayHaveLost = scenario.mayLose ? [seen.cast.primary] : [];
  const hasAsked = seen.statuses.some(({ said }) => said.phase === 'AwaitingApproval');
  return listed(
    ...flawsOfVerdicts(scenario, seen),
    ...does.map((action) => !changes.some((each) => each.startsWith(action)) && `no ${action}`),
    ...changes.map((each) => !does.some((action) => each.startsWith(action)) && `unwanted ${each}`),
    ...changes.map((each, index) => changes.indexOf(each) < index && `${each} twice`),
    seen.lostBy.some((member) => !mayHaveLost.includes(member!)) &&
      `${seen.lostWrites} lost writes`,
    scenario.asks && !hasAsked && 'it did not ask',
    seen.fences !== Number(does.includes('Fence')) && `${seen.fences} fences on the servers`,
    seen.isFenceLeft && 'a fence is left behind',
    seen.promotions > promotions && `${seen.promotions} promotions`,
    does.includes('Move') && seen.promotions === 0 && 'the primary has not changed',
    does.includes('Move') && !endsCaughtUp(seen) && 'a replica is still behind after the handover',
    ...seen.restarted
      .filter((member) => !restarts.some((role) => seen.cast[role] === member))
      .map((member) => `member ${member} was restarted`),
    ...seen.clusterWrites.filter((write) => write !== 'patch pods'),
  );
};

export const flawsOfPair = ({ savesAtLeast }: Scenario, withPolicy: Played, without: Played) =>
  listed(
    savesAtLeast !== undefined &&
      withPolicy.lostWrites > (1 - savesAtLeast) * without.lostWrites &&
      `${withPolicy.lostWrites} lost writes, and ${without.lostWrites} without a policy`,
  );
