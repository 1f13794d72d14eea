// SPDX-License-Identifier: Apache-2.0
import { assetsForClusters, type Clusters } from '../../console/clusters.ts';
import { pageAssets } from '../../console/page-assets.ts';
import { type Backend, startConsole } from '../../console/server.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer } from '../subcommand.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** Resolves at Ctrl+C, or when the process is asked to end. */
export const interrupted = (): Promise<void> =>
  new Promise((resolve) => {
    const stop = (): void => {
      for (const signal of SIGNALS) process.off(signal, stop);
      resolve();
    };
    for (const signal of SIGNALS) process.on(signal, stop);
  });

/**
 * Starts the console, which runs until the process is interrupted.
 * @param subject what it shows, for the first line
 * @throws Failure if the port cannot be used
 */
export const serveConsole = async (
  backend: (Backend | Clusters<Backend>) & { close?(): Promise<unknown> },
  { port, subject }: { readonly port: number; readonly subject: string },
): Promise<Answer> => {
  const server = await pageAssets()
    .then((assets) => ('contexts' in backend ? assetsForClusters(assets) : assets))
    .then((assets) => startConsole(backend, assets, port))
    .catch(async (error: NodeJS.ErrnoException) => {
      await backend.close?.();
      if (error.syscall !== 'listen') throw error;
      const remedy = 'choose another with --port, or omit the flag';
      throw new Failure(EXIT.usage, `cannot listen on port ${port} (${error.code}): ${remedy}`);
    });
  return {
    data: { url: server.url },
    print: (page) => {
      page.line(`The console for ${subject} is at:`);
      page.line();
      page.line('  ', { strong: server.url });
      page.line();
      const warning =
        'writers' in backend && backend.settings.isRecording
          ? ''
          : 'Anyone on this machine who has this URL acts as you. ';
      page.line(`${warning}Press Ctrl+C to stop.`);
    },
    running: interrupted().then(() => Promise.all([server.close(), backend.close?.()])),
  };
};
