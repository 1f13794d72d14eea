// SPDX-License-Identifier: Apache-2.0
import { listAt, textAt } from './raw-json.ts';

const STORE_IMAGE =
  /(?:^|\/)(?:redis(?:-stack(?:-server)?)?|valkey|keydb|dragonfly|postgres(?:ql)?|mysql|mariadb|mongo(?:db)?|etcd|rabbitmq|kafka)(?:[:@][^/]*)?$/;

/** Returns whether a pod has the image of a well-known database, cache or broker. */
export const runsDataStore = (pod: unknown): boolean =>
  listAt(pod, 'spec', 'containers').some((each) => STORE_IMAGE.test(textAt(each, 'image')));
