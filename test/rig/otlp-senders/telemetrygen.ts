// SPDX-License-Identifier: Apache-2.0
// The load generator of the OpenTelemetry Collector, as a sender that is none of ours.
import type { SignalKind } from '../../../src/base/domain/telemetry/telemetry.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { printProgress } from '../toolchain/progress.ts';
import { runCommand } from '../toolchain/run-command.ts';

/** What telemetrygen sends, and where to. */
export interface TelemetrygenOptions {
  readonly signal: SignalKind;
  /** Port of a receiver at 127.0.0.1: OTLP/gRPC, or OTLP/HTTP with `transport: 'http'`. */
  readonly port: number;
  readonly transport?: 'grpc' | 'http';
  /** Traces, data points or records of each worker. */
  readonly count: number;
  /** 1 by default. */
  readonly workers?: number;
  /** Items per second and worker; 0, the default: as fast as it can. */
  readonly rate?: number;
  /** Attributes of the resource. */
  readonly resource?: Readonly<Record<string, string>>;
  /** Attributes of each item. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Further flags, such as `--child-spans=3`. */
  readonly args?: readonly string[];
}

const quoted = (flag: string, values: Readonly<Record<string, string>> = {}): readonly string[] =>
  Object.entries(values).map(([key, value]) => `--${flag}=${key}="${value}"`);

/** What the SDK inside telemetrygen holds at full speed; beyond it, it drops spans and says nothing. */
const SDK_QUEUE = 2_048;
const MOST_TRACES = 500;

/**
 * Runs telemetrygen to its end: everything it made was acknowledged then. A trace has two spans
 * unless `--child-spans` says otherwise.
 * @throws with its words when it failed, and RangeError for more traces at full speed than it keeps
 */
export const runTelemetrygen = async (options: TelemetrygenOptions): Promise<void> => {
  const { signal, port, transport = 'grpc', count, workers = 1, rate = 0 } = options;
  if (signal === 'traces' && rate === 0 && count * workers > MOST_TRACES) {
    throw new RangeError(
      `at full speed ${count} traces would overflow its queue of ${SDK_QUEUE} spans`,
    );
  }
  const { telemetrygen } = await ensureBinaries(['telemetrygen'], {
    onProgress: printProgress(process.stderr),
  });
  const { code, stderr, stdout } = await runCommand(telemetrygen, [
    signal,
    `--otlp-endpoint=127.0.0.1:${port}`,
    '--otlp-insecure',
    ...(transport === 'http' ? ['--otlp-http'] : []),
    `--${signal}=${count}`,
    `--workers=${workers}`,
    `--rate=${rate}`,
    '--timeout=60s',
    ...quoted('otlp-attributes', options.resource),
    ...quoted('telemetry-attributes', options.attributes),
    ...(options.args ?? []),
  ]);
  // For traces it ends with 0 also when nothing arrived; the exporter's own words tell.
  const isLost = /(?:traces|metrics|logs) export: /.test(stderr + stdout);
  if (code !== 0 || isLost) throw new Error(`telemetrygen ended with ${code}:\n${stderr}${stdout}`);
};
