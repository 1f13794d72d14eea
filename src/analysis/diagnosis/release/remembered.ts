// SPDX-License-Identifier: Apache-2.0
import { setNewest } from '../../../domain/bounded-cache.ts';
import type { Disturbance, Suspect } from '../../../domain/disturbance.ts';

/** The releases that were suspects last. */
const MAX_RELEASES = 1_024;

/**
 * Keeps the changes that have competed with a release. A surge leaves the window in which it shows, and a dependency
 * recovers before its callers do: neither is evidence against the release.
 */
export class RememberedAlternatives {
  readonly #byRelease = new Map<string, readonly string[]>();

  addTo(disturbance: Disturbance): Disturbance {
    const [first, ...others] = disturbance.suspects;
    return { ...disturbance, suspects: [this.#of(first), ...others.map((each) => this.#of(each))] };
  }

  #of(suspect: Suspect): Suspect {
    const { party, release } = suspect;
    if (release === undefined || release.kind === 'Pending') return suspect;
    const key = `${party.workload?.uid} ${release.template}`;
    const alternatives =
      release.alternatives.length > 0 ? release.alternatives : this.#byRelease.get(key);
    if (alternatives === undefined) return suspect;
    setNewest(this.#byRelease, key, alternatives, MAX_RELEASES);
    return { ...suspect, release: { ...release, alternatives } };
  }
}
