// SPDX-License-Identifier: Apache-2.0
/** Reads the requests of a workload from a recording. */

import type { History } from '../../offline/backtest/history.ts';
import { recordedRequests } from '../../offline/backtest/recorded-requests.ts';
import { RequestSample } from '../../offline/hazards/sample.ts';
import { pastOf } from '../backtest/question.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';
import type { Sampled } from './hazard-report.ts';

const KINDS: ReadonlyMap<string, RegExp> = new Map([
  ['Deployment', /^deploy(ments?)?$/i],
  ['StatefulSet', /^(sts|statefulsets?)$/i],
  ['DaemonSet', /^(ds|daemonsets?)$/i],
  ['Rollout', /^rollouts?$/i],
]);

const timeOf = ({ options }: Asked, flag: 'from' | 'to', fallback: number): number => {
  const text = options[flag];
  if (text === undefined) return fallback;
  const atMs = /^\d{4}-\d\d-\d\dT/.test(String(text)) ? Date.parse(String(text)) : Number.NaN;
  if (!Number.isNaN(atMs)) return atMs;
  throw new Failure(EXIT.usage, `--${flag} must be a time such as 2026-03-02T14:00:00Z`);
};

/** Finds `web` or `deploy/web` among the recorded objects. */
const workloadIn = ({ changes }: History, { args: [said = ''], namespace }: Asked) => {
  const [name, kind] = said.split('/').toReversed();
  const all = new Map(
    changes.flatMap(({ object: { kind = '', metadata } }) => {
      const ref = { namespace: metadata.namespace ?? '', kind, name: metadata.name };
      const words = `${kind.toLowerCase()}/${ref.name} -n ${ref.namespace}`;
      return KINDS.has(kind) ? [[words, ref] as const] : [];
    }),
  );
  const fitting = [...all].filter(
    ([, ref]) =>
      ref.name === name &&
      ref.namespace === (namespace ?? ref.namespace) &&
      (kind === undefined || KINDS.get(ref.kind)?.test(kind)),
  );
  const [found, other] = fitting;
  if (found !== undefined && other === undefined) return found[1];
  const choices = (other === undefined ? [...all] : fitting).slice(0, 10).map(([words]) => words);
  const why =
    other === undefined ? `has no workload ${said}` : `has several workloads named ${name}`;
  throw new Failure(EXIT.usage, `the recording ${why}. It has: ${choices.join(', ') || 'none'}`);
};

/** @throws Failure when the flags or the files are wrong */
export const recordedSample = async (asked: Asked): Promise<Sampled> => {
  const fromMs = timeOf(asked, 'from', 0);
  const toMs = timeOf(asked, 'to', Number.POSITIVE_INFINITY);
  const past = await pastOf(asked);
  const [firstMs, lastMs] = [past.recording.fromMs, past.recording.toMs];
  if (fromMs > Math.min(toMs, lastMs) || toMs < firstMs) {
    const [first, last] = [firstMs, lastMs].map((ms) => new Date(ms).toISOString());
    throw new Failure(
      EXIT.usage,
      `--from and --to leave nothing of the recording, which runs from ${first} to ${last}`,
    );
  }
  const workload = workloadIn(past.history, asked);
  const sample = new RequestSample(`${workload.kind}/${workload.name}`);
  for await (const recent of recordedRequests(past, workload, { fromMs, toMs })) {
    sample.add(recent);
    asked.progress(`reading the requests of ${sample.workload}`);
  }
  return { namespace: workload.namespace, sample, gaps: [], notes: past.recording.notes };
};
