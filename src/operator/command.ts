// SPDX-License-Identifier: Apache-2.0
/** The operator as a command: configuration, start, signals, exit code. */
import { setFlagsFromString } from 'node:v8';
import { HomeostatError } from '../base/errors.ts';
import { createLog } from '../base/instrumentation/log.ts';
import { systemClock } from '../base/instrumentation/system-clock.ts';
import { VERSION } from '../base/version.ts';
import { readProcessConfig, readProcessEndpoint, settingsTable } from './config.ts';
import { startOperator } from './operator.ts';
import { START_FLAGS, tuneGarbageCollection } from './threads/gc-tuning.ts';
import { finishInstallation } from './uninstall/finish.ts';

const complain = (error: HomeostatError): number => {
  const detail = error.details['detail'];
  const rest = detail === undefined ? JSON.stringify(error.details) : String(detail);
  process.stderr.write(`homeostat: ${error.message} (${error.code})\n${rest}\n`);
  if (error.cause !== undefined) process.stderr.write(`caused by: ${String(error.cause)}\n`);
  return error.row.exitCode;
};

const run = async (argv: readonly string[]): Promise<number> => {
  for (const flag of START_FLAGS) setFlagsFromString(flag);
  const config = readProcessConfig(argv);
  const log = createLog(config.logLevel);
  const operator = await startOperator(config, await readProcessEndpoint(config), log);
  const { ports } = operator;
  const peer = ports.peer === 0 ? '' : `, peer ${ports.peer}`;
  const queries = ports.namespaces === 0 ? '' : `, namespace queries ${ports.namespaces}`;
  let isAsked = false;
  const stop = (signal: string): void => {
    if (isAsked) return;
    isAsked = true;
    log.info('the operator is stopping', { reason: signal });
    operator.stop().then(
      () => process.exit(0),
      (error: unknown) => {
        log.error('the operator could not stop cleanly', { error: String(error) });
        process.exit(1);
      },
    );
  };
  process.on('SIGTERM', () => stop('SIGTERM'));
  process.on('SIGINT', () => stop('SIGINT'));
  // Last: whoever reads this may ask for the end at once.
  log.info('the operator has started', {
    detail: `version ${VERSION}`,
    address: `otlp grpc ${ports.grpc}, otlp http ${ports.http}, health ${ports.health}${peer}${queries}`,
  });
  const ended = new AbortController();
  void tuneGarbageCollection(
    {
      clock: systemClock,
      residentBytes: process.memoryUsage.rss,
      workedMs: () => performance.eventLoopUtilization().active,
      setFlag: setFlagsFromString,
    },
    ended.signal,
  );
  const reason = await operator.ended;
  ended.abort();
  // Who lost leadership exits, so that nothing of the term survives; the kubelet starts it afresh.
  if (!isAsked) {
    log.error('this replica lost the Lease and exits', { reason });
    return 1;
  }
  return 0;
};

/** Asks for the end of an installation instead of an operator. */
const FINISH = '--finish';

/** Never fails: an operator that cannot even start must be removable. */
const finish = async (argv: readonly string[]): Promise<void> => {
  try {
    const config = readProcessConfig(argv.filter((each) => each !== FINISH));
    await finishInstallation(config, await readProcessEndpoint(config), createLog(config.logLevel));
  } catch (error) {
    if (error instanceof HomeostatError) complain(error);
    else process.stderr.write(`homeostat: cleanup failed: ${String(error)}\n`);
  }
};

/** Runs the operator until it is asked to end, or what else the arguments ask for. */
export const operatorCommand = async (argv: readonly string[]): Promise<void> => {
  if (argv.includes('--version')) {
    process.stdout.write(`${VERSION}\n`);
    return;
  }
  if (argv.includes('--help')) {
    const ends = `${FINISH} removes the operator's Deployment, cleans up pods whose replacement was interrupted, and exits`;
    process.stdout.write(`homeostat ${VERSION}\n\n${settingsTable()}\n\n${ends}\n`);
    return;
  }
  if (argv.includes(FINISH)) return finish(argv);
  try {
    const code = await run(argv);
    if (code !== 0) process.exit(code);
  } catch (error) {
    if (!(error instanceof HomeostatError)) throw error;
    process.exit(complain(error));
  }
};
