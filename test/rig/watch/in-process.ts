// SPDX-License-Identifier: Apache-2.0
import { say } from '../../unit/cli/canned-cluster.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import type { ShopCluster } from './shop.ts';

/** Runs `watch -o json` on a modelled cluster, and resolves when its console is served. */
export const watchInProcess = async (shop: ShopCluster, ...flags: readonly string[]) => {
  const printed: Record<string, unknown>[] = [];
  const others = process.listeners('SIGINT');
  const ended = say(shop, ['watch', '-o', 'json', ...flags], {
    out: (text) => printed.push(JSON.parse(text)),
    now: Date.now,
  });
  const first = await Promise.race([
    waitFor('watch prints its address', () => printed[0]),
    ended.then(({ complaint }) => Promise.reject(new Error(`watch has ended: ${complaint}`))),
  ]);
  return {
    url: String(first['url']),
    printed,
    stop: () => {
      for (const stop of process.listeners('SIGINT')) if (!others.includes(stop)) stop('SIGINT');
      return ended;
    },
  };
};
