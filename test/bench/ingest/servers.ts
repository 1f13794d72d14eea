// SPDX-License-Identifier: Apache-2.0
/** Whole servers beside the Go receiver, and everything behind them beside the Collector's connectors. */
import { join } from 'node:path';
import { interleave, type Series } from './compare.ts';
import { type Contender, startConnectors, startGoReceiver, startOurs } from './contender.ts';
import { writeBodies } from './load.ts';
import { mixBodies } from './mix-bodies.ts';
import { residentMemory } from './process-figures.ts';
import { median, medianRatio, type Row, shown, tableLines } from './rows.ts';
import type { Setting } from './setting.ts';
import { SPANS_PER_BODY, traceBodies } from './trace-bodies.ts';

const WARM_UP = 300;
const MIB = 2 ** 20;

/** Ways to send, and how many times as much the Go receiver must cost. */
const TRANSPORTS = [
  { id: 'grpc', protocol: 'grpc', encoding: '', goal: 1.5 },
  { id: 'grpc-gzip', protocol: 'grpc', encoding: 'gzip', goal: 2 },
  { id: 'http', protocol: 'http', encoding: '', goal: 2 },
  { id: 'http-gzip', protocol: 'http', encoding: 'gzip', goal: 2 },
] as const;
const END_TO_END_GOAL = 1.5;
const SPANS_PER_CPU_SECOND_GOAL = 250_000;

/** What a run without the Collector needs. */
type OwnSetting = Omit<Setting, 'binaries' | 'nodeFlags'> & {
  readonly binaries: Pick<Setting['binaries'], 'load'>;
};

const threadsOf = ({ threads }: Series): string =>
  [...threads]
    .filter(([, ms]) => ms >= 0.005)
    .toSorted((a, b) => b[1] - a[1])
    .map(([name, ms]) => `${name} ${ms.toFixed(2)}`)
    .join(', ');

/** Prints what each cost, and how many times as much as the first. */
const report = (
  { print }: OwnSetting,
  title: string,
  [ours, ...others]: readonly [Series, ...Series[]],
): void => {
  print(`\n${title}: CPU ms per request of ${SPANS_PER_BODY} spans`);
  const head = ['', 'median', 'best', 'x ours', 'spans per CPU s', 'threads, last round'];
  const lines = [ours, ...others].map((each) => [
    each.name,
    median(each.cpuMs).toFixed(3),
    Math.min(...each.cpuMs).toFixed(3),
    medianRatio(each.cpuMs, ours.cpuMs).toFixed(2),
    shown((1_000 * SPANS_PER_BODY) / median(each.cpuMs)),
    threadsOf(each),
  ]);
  for (const line of tableLines(head, lines)) print(line);
};

/** The ratio to the rival that cost least, so that its better setting decides. */
const ratioToBest = (ours: Series, rivals: readonly Series[]): number =>
  Math.min(...rivals.map((each) => medianRatio(each.cpuMs, ours.cpuMs)));

const plan = (setting: OwnSetting, folder: string, perRound: number) => ({
  rounds: setting.isQuick ? 5 : 9,
  requests: setting.isQuick ? perRound : 3 * perRound,
  warmUp: WARM_UP,
  itemsPerRequest: SPANS_PER_BODY,
  load: { binary: setting.binaries.load, bodies: folder },
});

const withAll = async <T>(contenders: readonly Contender[], work: () => Promise<T>): Promise<T> => {
  try {
    return await work();
  } finally {
    for (const each of contenders) await each.stop();
  }
};

/** Compares whole servers over each way to send. */
export const benchServers = async (setting: Setting): Promise<readonly Row[]> => {
  const { binaries, watchdog, program, nodeFlags } = setting;
  const bodies = traceBodies();
  const folders = {
    '': writeBodies(join(watchdog.folder, 'plain'), bodies),
    gzip: writeBodies(join(watchdog.folder, 'gzip'), bodies, { isGzip: true }),
  };
  const contenders = [
    await startOurs({ variant: 'wanted', program, watchdog, nodeFlags }),
    await startOurs({ variant: 'all', program, watchdog, nodeFlags }),
    await startGoReceiver(binaries.load, 1, watchdog),
    await startGoReceiver(binaries.load, 2, watchdog),
  ];
  return withAll(contenders, async () => {
    const rows: Row[] = [];
    for (const { id, protocol, encoding, goal } of TRANSPORTS) {
      const series = await interleave(contenders, {
        ...plan(setting, folders[encoding], 250),
        load: { binary: binaries.load, protocol, encoding, bodies: folders[encoding] },
        onRound: (round) => setting.progress(`servers, ${id}: round ${round + 1}`),
      });
      const [wanted, all, ...go] = series as [Series, Series, ...Series[]];
      report(setting, `server, ${id}`, [wanted, all, ...go]);
      const common = { unit: 'x Go otlpreceiver', better: 'higher' } as const;
      rows.push(
        { id: `ingest.server.${id}`, value: ratioToBest(wanted, go), goal, ...common },
        { id: `ingest.server.${id}.all`, value: ratioToBest(all, go), goal: null, ...common },
      );
    }
    setting.print('\nmost resident memory of these servers, MiB');
    for (const { name, pid } of contenders) {
      setting.print(`  ${name.padEnd(28)} ${shown(residentMemory(pid).peakBytes / MIB)}`);
    }
    return rows;
  });
};

/** Compares everything behind gRPC: RED, service graph and detectors beside the Collector's connectors. */
export const benchEndToEnd = async (setting: Setting): Promise<readonly Row[]> => {
  const { binaries, watchdog, program, nodeFlags } = setting;
  const bodies = writeBodies(join(watchdog.folder, 'renewed'), traceBodies(), { isRenewed: true });
  const contenders = [
    await startOurs({ variant: 'product', program, watchdog, nodeFlags }),
    await startOurs({ variant: 'concurrency', program, watchdog, nodeFlags }),
    await startConnectors(binaries.otelcol, 1, watchdog),
    await startConnectors(binaries.otelcol, 2, watchdog),
  ];
  return withAll(contenders, async () => {
    const series = await interleave(contenders, {
      ...plan(setting, bodies, 250),
      load: { binary: binaries.load, protocol: 'grpc', bodies },
      onRound: (round) => setting.progress(`end to end: round ${round + 1}`),
    });
    const [ours, concurrency, ...connectors] = series as [Series, Series, ...Series[]];
    report(setting, 'end to end, grpc', [ours, concurrency, ...connectors]);
    return [
      {
        id: 'ingest.end-to-end',
        value: ratioToBest(ours, connectors),
        unit: 'x Collector with connectors',
        goal: END_TO_END_GOAL,
        better: 'higher',
      },
      {
        id: 'ingest.end-to-end.concurrency',
        value: ratioToBest(concurrency, connectors),
        unit: 'x Collector with connectors',
        goal: END_TO_END_GOAL,
        better: 'higher',
      },
      {
        id: 'ingest.end-to-end.spans',
        value: (1_000 * SPANS_PER_BODY) / median(ours.cpuMs),
        unit: 'spans per CPU s',
        goal: SPANS_PER_CPU_SECOND_GOAL,
        better: 'higher',
      },
    ];
  });
};

/** The same comparison on spans like those of real programs, with the recommended policy. */
export const benchMix = async (setting: Setting): Promise<readonly Row[]> => {
  const { binaries, watchdog, program, nodeFlags } = setting;
  const write = (seed: number): string =>
    writeBodies(join(watchdog.folder, 'mix'), mixBodies({ seed }), { isRenewed: true });
  const bodies = write(1);
  const contenders = [
    await startOurs({ variant: 'recommended', program, watchdog, nodeFlags }),
    await startConnectors(binaries.otelcol, 1, watchdog),
    await startConnectors(binaries.otelcol, 2, watchdog),
  ];
  return withAll(contenders, async () => {
    const [ours, ...connectors] = (await interleave(contenders, {
      ...plan(setting, bodies, 250),
      load: { binary: binaries.load, protocol: 'grpc', bodies },
      onRound: (round) => {
        setting.progress(`mix: round ${round + 1}`);
        // New bodies keep the spans recent, and their texts unknown to any cache.
        write(round + 2);
      },
    })) as [Series, ...Series[]];
    report(setting, 'mix of SQL, URLs, user agents and stack traces, grpc', [ours, ...connectors]);
    return [
      {
        id: 'ingest.mix',
        value: ratioToBest(ours, connectors),
        unit: 'x Collector with connectors',
        goal: END_TO_END_GOAL,
        better: 'higher',
      },
      {
        id: 'ingest.mix.spans',
        value: (1_000 * SPANS_PER_BODY) / median(ours.cpuMs),
        unit: 'spans per CPU s',
        goal: null,
        better: 'higher',
      },
    ];
  });
};

/** The CPU time with all triggers, divided by that of the program in another folder. */
export const costRelativeTo = async (other: string, setting: OwnSetting): Promise<number> => {
  const { binaries, watchdog, program } = setting;
  const bodies = writeBodies(join(watchdog.folder, 'renewed'), traceBodies(), { isRenewed: true });
  const contenders = [
    await startOurs({ variant: 'concurrency', program, watchdog }),
    { ...(await startOurs({ variant: 'concurrency', program: other, watchdog })), name: 'release' },
  ];
  return withAll(contenders, async () => {
    const [ours, theirs] = (await interleave(contenders, {
      ...plan(setting, bodies, 250),
      load: { binary: binaries.load, protocol: 'grpc', bodies },
      onRound: (round) => setting.progress(`ingestion: round ${round + 1}`),
    })) as [Series, Series];
    report(setting, 'end to end, grpc', [ours, theirs]);
    return medianRatio(ours.cpuMs, theirs.cpuMs);
  });
};
