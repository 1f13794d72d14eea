// SPDX-License-Identifier: Apache-2.0
/**
 * A new pod may pull another image than the old one ran, because a tag can move. Before an action replaces pods, this
 * file works out which image digests are known to work, and what earlier actions found out about new ones.
 * proof.ts then checks each new pod against those digests.
 */
import { MAX_IMAGES, type RecordedImages } from '../../../../api/new-image.ts';
import {
  type ActionSummary,
  type PodFacts,
  serves,
} from '../../../../base/domain/actions/healing.ts';
import { runningImages } from '../../../../kubernetes/objects/pod-images.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Action, ActionFacts, Precondition } from '../action.ts';
import { isServer } from '../shared/busy-worker.ts';

/** Pods that started this soon after another belong to the same rollout. */
const SAME_ROLLOUT_MS = 120_000;
/** After this time the tag may have been corrected, which only a new pod can show. */
const RETRY_MS = 15 * 60_000;

const runsAny = (pod: PodFacts, digests: readonly string[]): boolean =>
  runningImages(pod).some(({ digest }) => digests.includes(digest));

/** Lists the new images that earlier actions met under the target's template, oldest first. Unsettled actions are left out. */
const imageFindings = ({ history, target, record }: ActionFacts) =>
  history
    .filter(
      ({ name, phase }) => name !== record.name && phase !== 'Settling' && phase !== 'Executing',
    )
    .flatMap(({ newImage, ...action }) =>
      newImage?.revision === target.templateHash ? { ...newImage, action } : [],
    )
    .sort((a, b) => (a.action.actedAtMs ?? 0) - (b.action.actedAtMs ?? 0));

/**
 * Returns the finding about the latest new image if that has not proved to work, and the target's replacement may pull
 * it. Otherwise `undefined`.
 */
const openFinding = (facts: ActionFacts) => {
  const { target, peers } = facts;
  const last = imageFindings(facts).at(-1);
  if (last === undefined || last.verdict === 'Passed') return undefined;
  // A pod that is not Ready, or has that image already, has nothing to lose.
  if (!target.ready || runsAny(target, last.digests)) return undefined;
  // A later pod that works with the target's images shows that the tag has moved again.
  const hasTagMovedAgain = peers.some(
    (pod) =>
      serves(pod) &&
      pod.createdAtMs > (last.action.finishedAtMs ?? Infinity) &&
      pod.images === target.images,
  );
  return hasTagMovedAgain ? undefined : last;
};

const hasNotStarted = ({ reason }: Pick<ActionSummary, 'reason'>): boolean =>
  reason === 'SettleTimeout' || reason === 'Timeout' || reason === 'ReplacementNotReady';

/** Refuses to replace a pod while its replacement would probably pull an image that has just failed. */
export const noFailedImage: Precondition = {
  title:
    'If a new pod would pull another image under the same tag: has that image not just failed?',
  reason: 'TargetBusy',
  objection: (facts) => {
    const last = openFinding(facts);
    if (last === undefined) return null;
    const { verdict, action, digests, message } = last;
    // The proof never reached a verdict, because the new pod did not become Ready. That counts like a failed image.
    const isUnready = verdict === 'Pending' && hasNotStarted(action);
    if (verdict !== 'Failed' && !isUnready) return null;
    const isRecent = facts.nowMs - (action.finishedAtMs ?? facts.nowMs) < RETRY_MS;
    // A pod that was only slow to start, and is Ready now, no longer speaks against its image.
    const stillFails = (pod: PodFacts): boolean =>
      runsAny(pod, digests) && !(isUnready && pod.ready);
    // After `RETRY_MS` a new pod may try the tag again, unless a pod still runs the failed image.
    if (!isRecent && !facts.peers.some(stillFails)) return null;
    return `${message}${isUnready ? ', and did not become Ready' : ''}. Any new pod or restarted container may pull that image: pin a working digest in the pod template`;
  },
};

/** Finds an image that is always pulled and whose tag has no digit. Such a tag, like `latest`, is meant to move. */
const floatingImage = ({ rawTarget }: ActionFacts): string | undefined =>
  ['containers', 'initContainers']
    .flatMap((field) => listAt(rawTarget, 'spec', field))
    .filter((each) => textAt(each, 'imagePullPolicy') === 'Always')
    // Drop the registry, whose port would look like a tag with a digit.
    .map((each) => textAt(each, 'image').split('/').at(-1) ?? '')
    // The pattern is a colon with a digit after it: `web:1.2` and `web@sha256:…` match, `web` and `web:latest` do not.
    .find((image) => !/:.*\d/.test(image));

/** Says why the new pods may get an image that is not known to work, which is a reason to ask for approval. */
export const imageDoubt = ({ replaces }: Action, facts: ActionFacts): string | undefined => {
  const method = replaces?.(facts);
  if (!method) return undefined;
  const last = openFinding(facts);
  if (last) return `${last.message}; a further pod may get that image too, so check that it works`;
  const image = method === 'ByRollout' ? floatingImage(facts) : undefined;
  return image && `all new pods pull ${image} again, which may be another build by now`;
};

/** The last time at which the pod may have pulled an image: its creation, or the latest start of a container. */
const pulledAtMs = ({ containers, createdAtMs }: PodFacts): number =>
  Math.max(createdAtMs, ...containers.map(({ startedAtMs }) => startedAtMs ?? 0));

/**
 * Builds `spec.images` of a HealingAction: the digests that a new pod may have without a proof. Some runtimes report
 * one digest for each architecture, so the pods that have run as long as the target count too. A younger pod does not,
 * because it may have pulled the moved tag itself.
 */
export const knownImages = (
  { replaces }: Action,
  facts: ActionFacts,
): { images?: RecordedImages } => {
  const { target, peers } = facts;
  const method = replaces?.(facts);
  const targetImages = runningImages(target);
  if (!method || targetImages.length === 0) return {};
  const verdicts = new Map(
    imageFindings(facts).flatMap(({ digests, verdict }) =>
      digests.map((each) => [each, verdict] as const),
    ),
  );
  const passed = [...verdicts.keys()].filter((each) => verdicts.get(each) === 'Passed');
  // A rule acts on all pods, and its target may be a young one. So the oldest serving pod sets the time.
  const referencePods = facts.rule ? [target, ...peers.filter(serves)] : [target];
  const sinceMs = Math.min(...referencePods.map(pulledAtMs));
  const running = [target, ...peers.filter(serves)]
    .filter((pod) => pulledAtMs(pod) <= sinceMs + SAME_ROLLOUT_MS)
    .flatMap(runningImages)
    // A digest that an earlier action met as new is known to work only if it passed, even if a pod runs it.
    .filter(({ digest }) => !verdicts.has(digest));
  const containers = targetImages.slice(0, MAX_IMAGES).map(({ container: name, image }) => {
    const digests = running.flatMap(({ container, digest }) => (container === name ? digest : []));
    return { name, image, digests: [...new Set([...digests, ...passed])].slice(0, MAX_IMAGES) };
  });
  // After an unproven image, this action asks for approval (`imageDoubt`). The approver is told that traffic could not
  // prove the image, so readiness is enough this time.
  const isAccepted = openFinding(facts)?.verdict === 'Unproven';
  const hasClients = facts.surroundings.kind === 'unknown' || isServer(facts);
  const proof = hasClients && !isAccepted ? 'Requests' : 'Readiness';
  return {
    images: {
      revision: target.templateHash,
      // A rollout is carried on by the workload's controller, so it cannot wait for a proof after the first pod.
      proof: method === 'ByRollout' ? 'None' : proof,
      containers,
    },
  };
};
