// SPDX-License-Identifier: Apache-2.0
/** The shared console as a process: flags, signals and exit code. */
import { redact } from '../../base/domain/text/redact.ts';
import { HomeostatError } from '../../base/errors.ts';
import { createLog } from '../../base/instrumentation/log.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { VERSION } from '../../base/version.ts';
import { pageAssets } from '../../console/page-assets.ts';
import { EXIT, Failure } from '../exit.ts';
import { FLAGS, readSettings } from './settings.ts';
import { startSharedConsole } from './start.ts';

const help = (): string =>
  [
    'homeostat console: serves the web console to many users, with a login',
    '',
    ...Object.entries(FLAGS).map(
      ([name, flag]) =>
        `  --${name.padEnd(25)}${flag.meaning}${'default' in flag ? ` (default: ${flag.default})` : ''}`,
    ),
    '',
  ].join('\n');

const run = async (argv: readonly string[]): Promise<void> => {
  const settings = readSettings(argv);
  const log = createLog(settings.logLevel);
  const [assets, clock, environment] = [await pageAssets(), systemClock, process.env];
  const server = await startSharedConsole(settings, { assets, clock, log, environment });
  const signal = Promise.withResolvers<NodeJS.Signals>();
  process.on('SIGTERM', signal.resolve).on('SIGINT', signal.resolve);
  log.info('the console has started', {
    detail: `version ${VERSION}, at ${settings.origin}`,
    address: `port ${server.port}`,
  });
  const reason = await signal.promise;
  server.withdraw();
  log.info('the console is stopping', { reason });
  // Proxies still send requests until they learn that the pod is leaving.
  if (reason === 'SIGTERM') await clock.sleep(settings.shutdownDelayMs);
  await server.close();
};

/** Runs the shared console until a signal ends it. */
export const consoleCommand = async (argv: readonly string[]): Promise<void> => {
  if (argv.includes('--help')) return void process.stdout.write(help());
  try {
    await run(argv);
  } catch (error) {
    if (!(error instanceof Failure || error instanceof HomeostatError)) throw error;
    const details = error instanceof Failure ? [] : Object.values(error.details);
    process.stderr.write(`homeostat console: ${redact([error.message, ...details].join(': '))}\n`);
    process.exitCode = EXIT.usage;
  }
};
