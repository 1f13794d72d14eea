// SPDX-License-Identifier: Apache-2.0
/** Finds the path under which a program serves its API. No Service shows it: only the flags of its pods do. */
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import type { ApiService } from './services.ts';

/** The first that is set counts: without a route prefix, the programs use their external one. */
const FLAGS = ['web.route-prefix', 'http.pathPrefix', 'web.external-url', 'web.external-prefix'];

/** It becomes part of a request to the API server, so it must not lead out of the Service's proxy. */
const PLAIN_PATH = /^(\/[\w~-][\w.~-]*)*$/;

const flagIn = (words: readonly string[], flag: string): string | undefined => {
  const index = words.findLastIndex(
    (word) => word.replace(/^--?/, '-').split('=')[0] === `-${flag}`,
  );
  const word = words[index];
  return word?.includes('=') ? word.slice(word.indexOf('=') + 1) : word && words[index + 1];
};

const prefixOf = (pod: KubeObject | undefined): string => {
  const words = listAt(pod, 'spec', 'containers')
    .flatMap((each) => [...listAt(each, 'command'), ...listAt(each, 'args')])
    .map(String);
  const value = FLAGS.map((flag) => flagIn(words, flag)).find(Boolean) ?? '';
  const path = value
    .replace(/^https?:\/\/[^/]*/, '')
    .split('/')
    .flatMap((part) => part && `/${part}`)
    .join('');
  return PLAIN_PATH.test(path) ? path : '';
};

/** Unchanged if the user may not list the pods. */
export const withRoutePrefix = async (cluster: Cluster, service: ApiService) => {
  const { namespace, labelSelector } = service;
  if (labelSelector === '') return service;
  const { items } = await cluster.list({ type: BUILT_IN.pods, namespace, labelSelector });
  return { ...service, prefix: prefixOf(items[0]) + service.prefix };
};
