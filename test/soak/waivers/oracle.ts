// SPDX-License-Identifier: Apache-2.0
import { endedBy, type Fix, fixesOf } from '../edge/cases.ts';
import { serviceOf } from '../episode.ts';
import { type Oracle, type Run, resultOf, timeOf } from '../oracles/oracle.ts';

/** As in the healing benchmark. */
const EFFECT_S = 180;

/** A higher limit is tried on one pod after the other, so each pod gets that time. */
const effectS = ({ episode }: Run, { type, service }: Fix): number =>
  EFFECT_S * (type === 'raiseLimit' ? serviceOf(episode, service).replicas : 1);

const specOf = ({ recorder }: Run, { uid }: Fix) =>
  recorder.records.find(({ object }) => object.metadata.uid === uid)!.object.spec;

const waivedIn = (run: Run, fix: Fix) => specOf(run, fix).approvalCase?.waived;

const hasHelped = (run: Run, fix: Fix): boolean =>
  endedBy(run, fix).some(
    ({ index, curedS, changed }) =>
      changed !== undefined ||
      fix.actedS + effectS(run, fix) >= curedS ||
      !run.truth!.isPresent(index, fix.actedS + effectS(run, fix)),
  );

const automaticIn = (run: Run): readonly Fix[] =>
  fixesOf(run).filter(({ isAutomatic }) => isAutomatic);

/** The wrong automatic actions that needed no waiver, and so may happen without any. */
export const otherMistakes = (run: Run): readonly Fix[] =>
  automaticIn(run).filter((fix) => !waivedIn(run, fix) && !hasHelped(run, fix));

/** Every action that runs alone by a waiver ends a fault, and no other goes wrong that would not without the waivers. */
export const noWrongWaiver: Oracle = {
  name: 'No wrong action by a waiver',
  share: 1,
  isStrict: true,
  check: (run) => {
    const added = otherMistakes(run).slice(run.unwaived ? otherMistakes(run.unwaived).length : 0);
    return [...automaticIn(run).filter((fix) => waivedIn(run, fix)), ...added].map((fix) => ({
      about: waivedIn(run, fix)?.join() ?? `further ${fix.type}`,
      ...resultOf(hasHelped(run, fix), null),
      message: `the automatic ${fix.type} of ${fix.service} at ${timeOf(fix.atS)} ends no fault`,
    }));
  },
};
