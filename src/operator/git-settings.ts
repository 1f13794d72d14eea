// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { applications, file, list } from './setting-schemas.ts';

export const GIT_SETTINGS = {
  gitRepositories: {
    schema: file,
    default: '',
    help: 'YAML file that lists the Git repositories, their tokens and the namespaces that may use them, reloaded when it changes; empty: no Git host is contacted',
  },
  argocdNamespace: {
    schema: z.string().max(63),
    default: 'argocd',
    help: 'the namespace in which Argo CD runs',
  },
  argocdSuspendable: {
    schema: applications,
    default: '',
    help: 'Argo CD Applications that a rollback or a revert may suspend, as NAMESPACE/NAME separated by commas; * in a name matches any characters. Empty: none',
  },
  argocdDestinations: {
    schema: list,
    default: '',
    help: 'names or server addresses by which Argo CD knows this cluster, besides in-cluster, separated by commas',
  },
  argocdKubeconfig: {
    schema: file,
    default: '',
    help: 'kubeconfig for another cluster in which Argo CD runs; only Applications are read there. Empty: none',
  },
} as const;
