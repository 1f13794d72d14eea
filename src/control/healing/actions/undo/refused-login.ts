// SPDX-License-Identifier: Apache-2.0
/**
 * Refuses an undo that cannot end refused logins. A password is in a Secret, which no undo restores, so pods with the
 * previous image would start with the same password.
 */

import { checksumOf } from '../../../../base/domain/diagnosis/deploy.ts';
import { configurationOf, usesOf } from '../../../../kubernetes/objects/configuration.ts';
import { at, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { nameList } from '../../../safety/object-names.ts';
import { difference } from '../../diagnose/release/difference.ts';
import type { Undo } from '../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../execute/action.ts';

/**
 * The image, resources and probes of a container or an init container, as in `/containers/0/image`. They say neither
 * where a program logs in, nor as whom.
 */
const UNRELATED_TO_LOGIN = /^\/(initC|c)ontainers\/\d+\/(image|resources|\w+Probe)/;

/** Whether checksum annotations show that the deploy has not changed the Secrets. */
const hasSameSecrets = ({ from, to, fromMs }: Undo, deploy: ActionFacts['deploy']): boolean => {
  const before = textsAt(to, 'metadata', 'annotations');
  const checksums = Object.entries(textsAt(from, 'metadata', 'annotations')).filter(
    ([name]) => checksumOf(name) === 'Secret',
  );
  // A revert leaves the new checksum in the template that it restores, so both templates have the same one. Only the
  // change log then shows that the deploy has changed it.
  const paths = (deploy?.changes ?? [])
    .filter(({ atMs }) => atMs >= fromMs)
    .flatMap(({ fields }) => fields.map(({ path }) => path));
  return (
    checksums.length > 0 &&
    checksums.every(
      ([name, value]) => before[name] === value && !paths.some((each) => each.endsWith(name)),
    )
  );
};

/**
 * Says why going back to a template cannot end refused logins, as a clause about the workload. `null` if no login is
 * refused, if the errors also show a bug that the previous image may lack, or if the undo may help after all.
 */
export const refusedLogin = (undo: Undo, { diagnosed, deploy }: ActionFacts): string | null => {
  const { from, to, peers, workload, isNew } = undo;
  const { errors = [] } = diagnosed ?? {};
  const isLoginRefused = errors.some((each) => each === 'LoginRefused' || each === 'LoginDisabled');
  if (!isLoginRefused || errors.includes('ProgramBug')) return null;
  const secrets = usesOf([configurationOf(from)]).filter(({ kind }) => kind === 'Secret');
  // The old pods that an undo keeps. They still have the password that they started with.
  const staying = peers.filter((pod) => pod.ready && !pod.deleting && !isNew(pod));
  // The undo may help if no Secret is to blame, if no pod has to start, or if it restores other login settings.
  const mayHelp =
    secrets.length === 0 ||
    staying.length >= workload.desiredReplicas ||
    hasSameSecrets(undo, deploy) ||
    difference(at(from, 'spec'), at(to, 'spec')).some(({ path }) => !UNRELATED_TO_LOGIN.test(path));
  return mayHelp
    ? null
    : `has its logins refused, and the previous image would use the same credentials: check Secret ${nameList(secrets.map(({ name }) => name))}`;
};
