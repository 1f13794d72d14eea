// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ErrorClue, WorkerClue } from '../../../../../../src/base/domain/diagnosis/clue.ts';
import { sampleOf } from '../../../../../../src/control/healing/detect/investigate/log-sample.ts';
import type { RunLog } from '../../../../../../src/control/healing/detect/investigate/pod-logs.ts';
import { investigationRows } from '../../../../../../src/control/healing/detect/investigate/status.ts';
import { withoutWithheldText } from '../../../../../../src/control/healing/detect/investigate/withheld.ts';
import { activityOf } from '../../../../../../src/control/healing/detect/investigate/workers/activity.ts';
import {
  awaitsResults,
  isWaitForJob,
  stallOf,
} from '../../../../../../src/control/healing/detect/investigate/workers/stall.ts';
import { Random } from '../../../../../../src/theory/series/random.ts';
import { Namespaces, ONSET_MS, timeOf } from './namespace.ts';

type Line = readonly [atS: number, text: string];
type Format = (task: string, id: number, step: 'started' | 'done') => string;

const uuid = (id: number) => `${(0x10000000 + id).toString(16)}-7ba7-4af5-8735-288e773504d5`;
const celery: Format = (task, id, step) =>
  step === 'started'
    ? `[2026-01-01 12:00:00,927: INFO/MainProcess] Task shop.${task}[${uuid(id)}] received`
    : `[2026-01-01 12:00:00,965: INFO/ForkPoolWorker-1] Task shop.${task}[${uuid(id)}] succeeded in 0.037s: None`;
const FORMATS: readonly Format[] = [
  celery,
  (task, id, step) => `pid=1 tid=gm8 class=${task} jid=${`${id}`.padStart(24, 'a')} INFO: ${step}`,
  (task, id, step) =>
    JSON.stringify({ level: 30, worker: uuid(1e6), queue: task, jobId: `${id}`, msg: step }),
];

const job = (format: Format, task: string, atS: number, tookS = 0.04): Line[] => {
  const id = Math.round(100 * (atS + 1_000)) + (task === 'export' ? 0 : 500_000);
  return [
    [atS, format(task, id, 'started')],
    [atS + tookS, format(task, id, 'done')],
  ];
};

const jobs = (format: Format, task: string, fromS: number, toS: number, gapS = () => 3) => {
  const lines: Line[] = [];
  for (let atS = fromS; atS < toS; atS += gapS()) lines.push(...job(format, task, atS));
  return lines;
};

const NOW_S = 110;

const activity = (lines: readonly Line[], { cores = [] as number[], reachableS = -3_600 } = {}) => {
  const nowMs = ONSET_MS + 1_000 * NOW_S;
  const text = lines
    .filter(([atS]) => atS <= NOW_S)
    .sort(([a], [b]) => a - b)
    .map(([atS, line]) => `${timeOf(atS)} ${line}\n`);
  const sample = sampleOf(
    text.join(''),
    { namespace: '', pod: '', container: '', previous: false },
    nowMs,
  );
  const [before, now] = cores;
  const history = { podUid: '', container: '', seenMs: nowMs, usedMs: nowMs, wasSteady: true };
  return activityOf({
    logs: [{ ...sample, part: 'Tail' } as RunLog],
    cpu: before === undefined ? [] : [{ ...history, cores: { before, now: now! } }],
    onsetMs: ONSET_MS,
    reachableMs: ONSET_MS + 1_000 * reachableS,
  });
};

const check = (property: (format: Format, gapS: () => number) => void) =>
  fc.assert(
    fc.property(fc.constantFrom(...FORMATS), fc.nat(), (format, seed) => {
      const random = new Random(seed);
      property(format, () => 0.05 - 3 * Math.log(1 - random.uniform()));
    }),
    { seed: 1, numRuns: 15 },
  );

describe('the activity of a worker', () => {
  const before = jobs(celery, 'export', -240, 0);

  it('is no stop while jobs arrive at random', () =>
    check((format, gapS) => {
      const lines = ['export', 'mail'].flatMap((task) => jobs(format, task, -240, NOW_S, gapS));
      expect(activity(lines).state).toBe('Working');
    }));

  it('is a stop if the jobs of one queue end, whatever the others do', () =>
    check((format, gapS) => {
      const lines = [
        ...jobs(format, 'export', -240, 0, gapS),
        ...jobs(format, 'mail', -240, NOW_S),
      ];
      const { state, sinceMs } = activity(lines);
      expect([state, Math.abs(sinceMs! - ONSET_MS) < 30_000]).toEqual(['Stopped', true]);
    }));

  it('is busy if the last job has no end', () =>
    check((format, gapS) => {
      const lines = [...jobs(format, 'export', -240, 0, gapS), ...job(format, 'export', 1, 600)];
      expect(activity(lines).state).toBe('Busy');
    }));

  it('is busy while it only fetches jobs behind a long one', () => {
    const fetched = jobs(celery, 'export', 0, NOW_S, () => 0.5).filter((_, at) => at % 2 === 0);
    expect(activity([...before, ...fetched]).state).toBe('Busy');
  });

  it.each([
    [-3_600, 'Paused'],
    [10, 'Stopped'],
    [Infinity, undefined],
  ])('that has left its queue, with a broker that is Ready since %d s, is %s', (readyS, stall) => {
    const signs = activity([...before, [0, 'INFO/MainProcess] Canceling queue default']]);
    const clue = { ...signs, pods: 'Ready', reachableMs: ONSET_MS + 1_000 * readyS };
    expect(stallOf(clue as WorkerClue, ONSET_MS)).toBe(stall);
  });

  it('is a stop although a job was lost with the connection, once later ones have finished', () => {
    const lost = job(celery, 'export', 1, 600);
    expect(activity([...before, ...lost, ...jobs(celery, 'mail', 24, NOW_S)]).state).toBe(
      'Stopped',
    );
  });

  it.each([
    ['has had no time to reconnect', before, { reachableS: NOW_S - 30 }, 'Unknown'],
    ['stopped long before', jobs(celery, 'export', -330, -200), {}, 'Unknown'],
    ['only logged its start', jobs(celery, 'export', -70, -40), {}, 'Unknown'],
    ['keeps computing', before, { cores: [0.5, 0.9] }, 'Busy'],
    ['announces a pause', [...before, [1, 'Queue paused']], {}, 'Paused'],
    ['has resumed', [...before, [-9, 'Queue paused'], [-8, 'Queue resumed']], {}, 'Stopped'],
    ['does a fifth', [...before, ...jobs(celery, 'export', 1, NOW_S, () => 15)], {}, 'Slowed'],
    ['logs nothing, and stops using CPU', [], { cores: [0.2, 0.002] }, 'Stopped'],
    ['logs nothing, and never used much CPU', [], { cores: [0.004, 0] }, 'Unknown'],
  ] as const)('that %s', (_, lines, signs, state) =>
    expect(activity(lines as Line[], signs as object).state).toBe(state),
  );

  it.each([
    [0, true],
    [-240, false],
  ])('has a new warning if that repeats from %i s: %s', (fromS, warns) => {
    const warnings = jobs(
      () => 'WARNING Substantial drift',
      'export',
      fromS,
      NOW_S,
      () => 10,
    );
    expect(activity([...jobs(celery, 'export', -240, NOW_S), ...warnings]).warns).toBe(warns);
  });
});

describe('the workers of a workload', () => {
  const env = { BROKER_URL: 'redis://queue:6379' };
  const shop = (worker: object) =>
    new Namespaces()
      .add('web', { env, secret: 'shop', ip: '10.0.0.1' })
      .add('queue', { port: 6379, ip: '10.0.0.2', secret: 'queue' })
      .add('other', { port: 6379, ip: '10.0.0.3' })
      .add('jobs', worker);

  it.each([
    ['uses its broker', { env }, ['jobs']],
    ['reads its Secret', { secret: 'shop' }, ['jobs']],
    ['has a Service for metrics', { env, ip: '10.0.0.4', targetPort: 'metrics' }, ['jobs']],
    ['serves requests', { env, ip: '10.0.0.4' }, []],
    ['uses another broker', { env: { BROKER_URL: 'redis://other:6379' } }, []],
  ])('include one that %s: %o', async (_, worker, names) => {
    const clues = await shop(worker).clues('Worker');
    expect(clues.map(({ workload }) => workload.name)).toEqual(names);
  });

  it('are not quoted where that is forbidden', async () => {
    const namespaces = shop({ env }).log(
      'jobs-0',
      ['INFO waiting for jobs', -300, 10],
      ['ERROR cannot render the invoice', 0],
    );
    const clues = await namespaces.clues('Worker');
    const rows = investigationRows(
      { clues: clues.map((each) => ({ ...each, reachableMs: 0 })), checked: [] },
      ONSET_MS,
    );
    const row = { workload: 'StatefulSet/jobs', state: 'Fails' };
    expect(rows.workers).toEqual([{ ...row, line: 'cannot render the invoice' }]);
    expect(withoutWithheldText(rows, clues[0]!.workload, () => true).workers).toEqual([row]);
  });
});

describe('work waits', () => {
  it.each([
    [409, 0.6, undefined, true],
    [404, 0.6, 'Continue', true],
    [409, 0.6, 'Ended', false],
    [409, 0, undefined, false],
    [404, 0.6, undefined, false],
    [401, 0.6, 'Continue', false],
  ] as const)(
    'at status %i, a share of %d and submissions that %s: %s',
    (status, share, submissions, waits) =>
      expect(awaitsResults({ status, share, formerShare: 1, submissions })).toBe(waits),
  );

  it.each([
    ['celery.exceptions.TimeoutError: The operation timed out.', true],
    ['Job wait export timed out before finishing, no finish notification arrived', true],
    ['Timeout waiting for a connection from the pool', false],
    ['Lock wait timeout exceeded; try restarting transaction', false],
  ])('if the client logs %s: %s', (quote, waits) =>
    expect(isWaitForJob({ quote } as ErrorClue)).toBe(waits),
  );
});
