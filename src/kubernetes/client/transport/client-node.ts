// SPDX-License-Identifier: Apache-2.0
// All that is used of client-node. Who loads the package itself on demand gets every generated API into the bundle.
import { KubeConfig } from '@kubernetes/client-node';

/** Makes a configuration into which nothing is loaded yet. */
export const emptyKubeConfig = (): KubeConfig => new KubeConfig();
