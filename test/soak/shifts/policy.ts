// SPDX-License-Identifier: Apache-2.0
import type { Json } from '../cluster/objects.ts';
import type { PlayOptions } from '../play.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;

/** Edits the `spec` of every policy at the start of an episode. */
export const withPolicy = (edit: (spec: Json) => void): PlayOptions => ({
  watch: ({ cluster: { server }, nowS }) => {
    if (nowS !== 1) return;
    for (const { metadata } of server.all(POLICIES))
      server.update(POLICIES, metadata, ({ spec }) => edit(spec));
  },
});
