// SPDX-License-Identifier: Apache-2.0
// Source: Krew developer guide, "Writing Krew plugin manifests".
import { stringify } from 'yaml';
import type { Release } from './settings.ts';

/** A released archive of the plugin. */
export interface PluginArchive {
  readonly file: string;
  readonly sha256: string;
  /** The platforms that it serves, as krew's labels `os` and `arch`. */
  readonly matchLabels: Readonly<Record<string, string>>;
}

/** Returns the krew manifest. Without a repository its URIs are file names, for `kubectl krew install --archive`. */
export const krewManifest = (
  { version, repository }: Release,
  archives: readonly PluginArchive[],
): string =>
  stringify({
    apiVersion: 'krew.googlecontainertools.github.com/v1alpha2',
    kind: 'Plugin',
    metadata: { name: 'homeostat' },
    spec: {
      version: `v${version}`,
      ...(repository === null ? {} : { homepage: repository }),
      shortDescription: 'Explain and approve automatic remediation',
      description:
        'Shows what the Homeostat operator, autoscalers and users did to a workload,\napproves or rejects actions, checks an installation, and tests policies\nagainst recorded data.\n',
      caveats:
        'On macOS the plugin needs Node.js 26 or later in PATH. On Linux it needs libatomic.\n',
      platforms: archives.map(({ file, sha256, matchLabels }) => ({
        selector: { matchLabels },
        uri: repository === null ? file : `${repository}/releases/download/v${version}/${file}`,
        sha256,
        bin: 'kubectl-homeostat',
      })),
    },
  });
