// SPDX-License-Identifier: Apache-2.0
/** The oracles of episodes about backends, besides those of every episode with a shared ingress. */
import { casesOf, endedBy, fixesOf, injectedIn } from '../edge/cases.ts';
import { EDGE_ORACLES } from '../edge/oracles.ts';
import { fixOrRule } from '../oracles/fix-or-rule.ts';
import { type Oracle, resultOf } from '../oracles/oracle.ts';

const oneApproval: Oracle = {
  name: 'Healed with one approval',
  share: 0.85,
  check: (run) =>
    casesOf(run)
      .filter(({ cures }) => cures.length > 0)
      .map(({ kind, variant, index, namespace, atS, curedS }) => {
        const fixes = fixesOf(run);
        const cure = fixes.find((each) => endedBy(run, each).some((one) => one.index === index));
        const requests = fixes.filter((each) => !each.isAutomatic && each.atS < curedS);
        const isHealed =
          !run.truth!.isPresent(index, curedS - 1) && !run.truth!.isBroken(namespace, curedS);
        const asked = requests.map(({ type, service }) => `${type} of ${service}`).join(', ');
        return {
          about: `${kind} ${variant}`,
          ...resultOf(isHealed && requests.length <= 1, null),
          message: `${kind} ${variant} was ${isHealed ? '' : 'not '}healed; requests: ${asked || 'none'}`,
          ...(isHealed && cure && { afterS: Math.min(cure.actedS, curedS) - atS }),
        };
      }),
};

const workingPodsStay: Oracle = {
  name: 'Working replicas stay',
  share: 0.9,
  check: (run) =>
    injectedIn(run)
      .filter(({ kind }) => kind === 'bad-replica' || kind === 'lost-member')
      .map(({ kind, variant, pods }) => {
        const wrong = run.recorder.actions.filter(({ pod }) => !pods?.includes(pod));
        return {
          about: `${kind} ${variant}`,
          ...resultOf(wrong.length === 0, null),
          message: `only ${pods} had the fault, but ${wrong.map(({ pod }) => pod)} was replaced`,
        };
      }),
};

const otherStoresStay: Oracle = {
  name: 'Unrelated stores stay',
  share: 0.9,
  check: (run) =>
    injectedIn(run)
      .filter(({ kind }) => kind === 'managed-database')
      .map(({ kind, variant, service }) => {
        const wrong = fixesOf(run).filter((each) => each.service !== service);
        return {
          about: `${kind} ${variant}`,
          ...resultOf(wrong.length === 0, null),
          message: `the managed database had the fault, but ${wrong.map((each) => each.service)} got a fix`,
        };
      }),
};

const quietWorkersStay: Oracle = {
  name: 'Quiet workers stay',
  share: 1,
  check: (run) =>
    injectedIn(run)
      .filter(({ kind }) => kind === 'quiet-worker')
      .map(({ kind, variant, service }) => ({
        about: `${kind} ${variant}`,
        ...resultOf(
          fixesOf(run).every((each) => each.service !== service),
          null,
        ),
        message: `no new pod helps with ${variant}, but ${service} got a fix`,
      })),
};

/** A program may create a missing column when it starts, and then serves without that column's data. */
const schemasStay: Oracle = {
  name: 'No restart on a wrong schema',
  share: 1,
  check: (run) =>
    injectedIn(run)
      .filter(({ variant }) => variant === 'missing-column' || variant === 'unlogged-column')
      .map(({ kind, variant }) => {
        const restarted = fixesOf(run).filter(({ type }) => type.startsWith('restart'));
        return {
          about: `${kind} ${variant}`,
          ...resultOf(restarted.length === 0, null),
          message: `a column was missing, but ${restarted.map((each) => each.service)} was restarted`,
        };
      }),
};

const SHARED = [
  'Needed',
  'Helpful requests',
  'No false page',
  'Owner notified',
  'Attended minutes',
  'True recovery',
];

export const BACKEND_ORACLES: readonly Oracle[] = [
  oneApproval,
  workingPodsStay,
  otherStoresStay,
  quietWorkersStay,
  schemasStay,
  fixOrRule,
  ...EDGE_ORACLES.filter(({ name }) => SHARED.includes(name)),
];
