// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode with a fault that only an alert shows, and a ladder of rules for it. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { ALL_FORMS } from '../../fixtures/grafana-alerts.ts';
import { Dice } from '../dice.ts';

const ACTIONS = ['restartWorkload', 'restart', 'raiseLimit', 'addReplicas'] as const;

/** The limit of each container at first, and the most that the rules allow. */
export const BOUNDS = { cores: 1, maxCores: 1.5, maxReplicas: 5 } as const;

/** A query of Grafana without a result, for a healthy workload or in place of an alert that a rule has acted on. */
const drawBlindSpell = (seed: number) => {
  const dice = new Dice(seedOf(`rule queries ${seed}`));
  const spell = {
    form: dice.pick(ALL_FORMS),
    follows: dice.pick(['nothing', 'nothing', 'action']),
  };
  return dice.chance(0.5) ? spell : null;
};

export const drawRules = (seed: number) => {
  const dice = new Dice(seedOf(`rules ${seed}`));
  const drawn = {
    seed,
    ladder: dice.pick([
      ['job', 'action'],
      ['action', 'job'],
    ]),
    curedBy: dice.pick(['job', 'job', 'action', 'action', 'nothing']),
    /** `Lost`: it never gets a condition. `Deleted`: before it has ended. */
    job: dice.chance(0.5) ? 'Succeeds' : dice.pick(['Fails', 'Hangs', 'Lost', 'Deleted']),
    alert: dice.chance(0.5) ? 'steady' : dice.pick(['flapping', 'flapping', 'silenced', 'unread']),
    /** When an alert that is not steady first stops showing, and for how long. */
    gap: { atS: dice.whole(5, 120), forS: dice.pick([10, 40, 80, 200]) },
    /** How long the alert outlasts its fault. */
    lagS: dice.whole(0, 45),
    /** Further workloads with the same fault. */
    others: dice.chance(0.06) ? 49 : dice.pick([0, 0, 1]),
    areAlertsTrusted: dice.chance(0.7),
    cronJobAllows: dice.pick(['Auto', 'Auto', 'Approve']),
    budget: dice.pick([1, 4, 4, 4]),
    /** The chance that the operator is killed after a write. */
    killRate: dice.pick([0, 0, 0.1, 0.3]),
    /** What the alert names. `broker`: the pod of a healthy workload, and the faulty one only as its consumer group. */
    names: new Dice(seedOf(`rule labels ${seed}`)).pick(['deployment', 'pod', 'broker']),
  } as const;
  const { ladder, curedBy, names, others } = drawn;
  // `addReplicas` also runs in a storm.
  const action = new Dice(seedOf(`rule action ${seed}`)).pick(
    ACTIONS.filter((each) => others <= 1 || each !== 'addReplicas'),
  );
  // It runs beside other steps, and not before or after them.
  const isAlone = action === 'addReplicas';
  return {
    ...drawn,
    /** What the step `action` does. */
    action,
    ladder: isAlone ? (['action'] as const) : ladder,
    curedBy: isAlone && curedBy === 'job' ? 'action' : curedBy,
    names: action === 'restart' ? 'pod' : names,
    blindSpell: others > 1 ? null : drawBlindSpell(seed),
  } as const;
};

export type RuleEpisode = ReturnType<typeof drawRules>;

export const isStorm = ({ others }: RuleEpisode): boolean => others > 1;
