// SPDX-License-Identifier: Apache-2.0
// A real OpenTelemetry Collector of a test. Worked example:
//
//   const collector = await startCollector({
//     configs: ({ grpc }) => ['examples/collector/gateway.yaml', {
//       receivers: { otlp: { protocols: { grpc: { endpoint: `127.0.0.1:${grpc}` } } } },
//     }],
//   });
//   await runTelemetrygen({ signal: 'traces', port: collector.ports.grpc, count: 100 });
//   const figures = await collector.figures();
//   figures.sum('otelcol_exporter_sent_spans', { exporter: 'otlp_grpc' });
//   await collector.stop();
import { mkdtempSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { PATIENCE_MS } from '../../patience.ts';
import {
  type Component,
  ComponentExitedError,
  createComponent,
} from '../control-plane/component.ts';
import { freePort } from '../control-plane/ports.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { startWatchdog, type Watchdog } from '../control-plane/watchdog.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { printProgress } from '../toolchain/progress.ts';
import { type Figures, parseFigures } from './figures.ts';
import { type CollectorLogLine, isReadyLine, parseLog } from './log.ts';

/** A configuration: a YAML file as a user has it, or an object. */
export type CollectorConfig = string | Readonly<Record<string, unknown>>;

/** Free ports at 127.0.0.1 that a configuration may use. */
export interface CollectorPorts {
  readonly grpc: number;
  readonly http: number;
  /** One more, for whatever the configuration serves. */
  readonly extra: number;
}

/** How to start a Collector. */
export interface CollectorOptions {
  readonly name?: string;
  /** Another build than the usual one. */
  readonly program?: 'legacy-tracing';
  /** Merged in their order: maps deeply, the later wins; lists are replaced. */
  readonly configs: (ports: CollectorPorts) => readonly CollectorConfig[];
  /** Values for `${env:NAME}`. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A running Collector. */
export interface Collector {
  readonly ports: CollectorPorts;
  /** The program itself: pause, resume, restart, kill. */
  readonly component: Component;
  /** Folder of its own, removed at the end. */
  readonly folder: string;
  log(): Promise<readonly CollectorLogLine[]>;
  /** What it counts about itself, as it stands now. */
  figures(): Promise<Figures>;
  /** Resolves when `check` holds for its figures; throws with the end of its log otherwise. */
  waitForFigures(
    description: string,
    check: (figures: Figures) => boolean,
    deadlineMs?: number,
  ): Promise<Figures>;
  /** Drains it by SIGTERM and removes everything. */
  stop(): Promise<void>;
}

const PORT_TRIES = 8;

/** Settings of every Collector of the rig: figures of its own in full, and a log that can be read. */
const ownTelemetry = (port: number) => ({
  service: {
    telemetry: {
      logs: { encoding: 'json', sampling: { enabled: false } },
      metrics: {
        level: 'detailed',
        readers: [
          {
            pull: {
              exporter: {
                prometheus: { host: '127.0.0.1', port, without_type_suffix: true },
              },
            },
          },
        ],
      },
    },
  },
});

interface Chosen {
  readonly ports: CollectorPorts;
  readonly telemetryPort: number;
  readonly files: readonly string[];
}

const choose = async (folder: string, options: CollectorOptions): Promise<Chosen> => {
  const [grpc, http, extra, telemetryPort] = await Promise.all([
    freePort(),
    freePort(),
    freePort(),
    freePort(),
  ]);
  const ports = { grpc, http, extra };
  const configs = [...options.configs(ports), ownTelemetry(telemetryPort)];
  const files = await Promise.all(
    configs.map(async (config, index) => {
      if (typeof config === 'string') return resolve(config);
      // JSON is YAML.
      const file = join(folder, `config-${index}.yaml`);
      await writeFile(file, JSON.stringify(config));
      return file;
    }),
  );
  return { ports, telemetryPort, files };
};

const readFigures = async (port: number): Promise<Figures> => {
  const reply = await fetch(`http://127.0.0.1:${port}/metrics`, {
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(10_000),
  });
  if (reply.status !== 200) throw new Error(`/metrics says ${reply.status}`);
  return parseFigures(await reply.text());
};

const readLog = async (component: Component): Promise<readonly CollectorLogLine[]> =>
  parseLog(await readFile(component.logFile, 'utf8').catch(() => ''));

const launch = async (
  binary: string,
  watchdog: Watchdog,
  options: CollectorOptions,
): Promise<{ readonly component: Component; readonly chosen: Chosen }> => {
  const { folder } = watchdog;
  for (let attempt = 1; ; attempt += 1) {
    const chosen = await choose(folder, options);
    const logFile = join(folder, `collector-${attempt}.log`);
    const component: Component = createComponent({
      name: options.name ?? 'otelcol',
      command: () => [binary, ...chosen.files.map((file) => `--config=file:${file}`)],
      logFile,
      watchdog,
      env: options.env ?? {},
      // Readiness is said by the log; the answer of its own metrics tells that it is this one.
      isReady: async () => {
        const isSaid = (await readLog(component)).some(isReadyLine);
        return isSaid && (await readFigures(chosen.telemetryPort)).has('otelcol_process_uptime');
      },
    });
    try {
      await component.start();
      return { component, chosen };
    } catch (error) {
      await component.stop('SIGKILL');
      const mayRetry = error instanceof ComponentExitedError && error.isPortTaken;
      if (!mayRetry || attempt === PORT_TRIES) {
        await watchdog.finish();
        throw error;
      }
    }
  }
};

/**
 * Starts a Collector on free ports and resolves when it says that it is ready. It ends with this
 * process, however that ends. Builds the program when the cache has none, which takes minutes.
 * @throws with the end of its log when it ends before it is ready, as for a configuration that is wrong
 */
export const startCollector = async (options: CollectorOptions): Promise<Collector> => {
  const program = options.program ?? 'otelcol';
  const paths = await ensureBinaries([program], {
    onProgress: printProgress(process.stderr),
  });
  const watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-collector-')));
  const { component, chosen } = await launch(paths[program], watchdog, options);
  const figures = () => readFigures(chosen.telemetryPort);
  return {
    ports: chosen.ports,
    component,
    folder: watchdog.folder,
    log: () => readLog(component),
    figures,
    waitForFigures: async (description, check, deadlineMs = PATIENCE_MS) => {
      const seen = async () => {
        const now = await figures();
        return check(now) && now;
      };
      try {
        return await waitFor(description, seen, deadlineMs);
      } catch (cause) {
        const end = (await readLog(component)).slice(-10).map((line) => JSON.stringify(line));
        throw new Error(`${String(cause)}\n${end.join('\n')}`, { cause });
      }
    },
    stop: async () => {
      await component.stop();
      await watchdog.finish();
    },
  };
};
