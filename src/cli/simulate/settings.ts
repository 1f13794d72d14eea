// SPDX-License-Identifier: Apache-2.0
/** What is simulated: flags first, then the file of the policy, then what is usual. */
import { durationMs } from '../../base/domain/text/duration.ts';
import { significant } from '../../base/domain/text/format.ts';
import { boundsWithin, goalOf, rulesOf } from '../../control/scaling/decide/rules.ts';
import type { SimulateOptions } from '../../offline/simulate/autoscale.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';
import { type PolicyFile, readPolicyFile } from './policy-file.ts';

/** All of a simulation but its demand. */
export type Settings = Omit<SimulateOptions, 'file'>;
type Bounds = Settings['replicas'];

const USUAL = {
  serviceSeconds: 0.1,
  startup: '1m',
  goal: { seconds: 0.5, percentile: 0.95 },
  maxReplicas: 100,
  utilization: 70,
} as const;
const MS_PER_SECOND = 1_000;

const secondsOf = ({ options }: Asked, name: string, usual: number): number => {
  if (options[name] === undefined) return usual;
  const said = String(options[name]);
  try {
    const seconds = durationMs(said) / MS_PER_SECOND;
    if (seconds > 0) return seconds;
  } catch {
    // Told below, as for zero.
  }
  throw new Failure(EXIT.usage, `--${name} must be a duration such as 80ms or 1m, not ${said}`);
};

const numberOf = ({ options }: Asked, name: string, usual?: number): number => {
  const said = options[name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())] ?? usual;
  if (said === undefined) throw new Failure(EXIT.usage, `--${name} or --policy is required`);
  const value = Number(said);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new Failure(EXIT.usage, `--${name} must be a number above 0, not ${said}`);
};

const rangeOf = (said: string): Bounds => {
  const [, min, max] = /^(\d{1,5})-(\d{1,5})$/.exec(said)?.map(Number) ?? [];
  if (min !== undefined && max !== undefined && min > 0 && min <= max) return { min, max };
  throw new Failure(EXIT.usage, `--replicas must be two numbers such as 2-40, not ${said}`);
};

/** The bounds of all autoscalers, and our rules within them. No simulated one goes to zero. */
const replicasOf = (
  { options }: Asked,
  file: PolicyFile | null,
): Pick<Settings, 'replicas' | 'rules'> => {
  const said = options['replicas'] === undefined ? null : rangeOf(String(options['replicas']));
  const least = file?.bounds?.min ?? file?.params.minReplicas ?? 1;
  const most = file?.bounds?.max ?? file?.params.maxReplicas ?? USUAL.maxReplicas;
  const replicas = said ?? { min: Math.max(1, least), max: Math.max(1, least, most) };
  if (file === null) return { replicas };
  const { goal: _, ...rules } = rulesOf(file.params, said ?? boundsWithin(file.params, replicas));
  return { replicas, rules };
};

/** Of concurrency, duration and rate, any two give the third. */
const podOf = (
  asked: Asked,
  concurrency?: number,
): Pick<Settings, 'podRate' | 'serviceSeconds'> => {
  const seconds = secondsOf(asked, 'duration', USUAL.serviceSeconds);
  if (concurrency === undefined)
    return { podRate: numberOf(asked, 'pod-rate'), serviceSeconds: seconds };
  const podRate = numberOf(asked, 'pod-rate', concurrency / seconds);
  return { podRate, serviceSeconds: secondsOf(asked, 'duration', concurrency / podRate) };
};

/** Reads the flags, and the file that `--policy` names. @throws Failure */
export const settingsOf = async (asked: Asked): Promise<Settings> => {
  const { policy, column, alone } = asked.options;
  const file = typeof policy === 'string' ? await readPolicyFile(policy) : null;
  const goal = file === null ? USUAL.goal : goalOf(file.params);
  const startMs = durationMs(file?.params.startup ?? USUAL.startup);
  return {
    ...(typeof column === 'string' ? { column } : {}),
    ...podOf(asked, file?.params.slo.concurrency),
    ...replicasOf(asked, file),
    startSeconds: secondsOf(asked, 'start', startMs / MS_PER_SECOND),
    goal: { ...goal, seconds: secondsOf(asked, 'goal', goal.seconds) },
    utilization: numberOf(asked, 'hpa', file?.utilization ?? USUAL.utilization),
    onHpa: alone !== true,
  };
};

/** Says what the result rests on, with the flags that change it. */
export const settingsText = ({
  replicas,
  podRate,
  serviceSeconds,
  startSeconds,
  goal,
}: Settings): readonly string[] => [
  `${replicas.min} to ${replicas.max} pods, Ready after ${startSeconds} s (--start); too slow: p${significant(100 * goal.percentile, 4)} above ${goal.seconds} s`,
  `A request takes ${significant(serviceSeconds, 4)} s (--duration); a pod serves ${significant(podRate, 4)} per second (--pod-rate)`,
];
