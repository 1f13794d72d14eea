// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the workloads that one deploy has changed alike, such as a web server and its worker. A worker often has no
 * probe, Service or requests, so it shows no symptom of a change that has broken both.
 */
import { imagesIn, isHomeostatChange, isRestartOnly, type ObservedChange } from './change.ts';
import { changesSamePart, isSameDeploy } from './deploy.ts';

const isRelease = (change: ObservedChange): boolean =>
  change.kind === 'Template' &&
  change.operation === 'Updated' &&
  !isRestartOnly(change) &&
  !isHomeostatChange(change);

/** Returns the names of each new image. One with a tag and a digest has two, and another workload may use either. */
const newImagesIn = (change: ObservedChange): readonly (readonly string[])[] =>
  [...imagesIn([change], 'to'), ...change.fields.flatMap((each) => each.imageHash ?? [])].map(
    (image) => {
      const [name = '', digest] = image.split('@');
      if (digest === undefined) return [name];
      return /:[^/]+$/.test(name) ? [name, digest] : [digest];
    },
  );

/**
 * Lists the changed variables without their containers, whose names differ between workloads. Beside a new image, a
 * variable that only has a new value is left out: that is usually the version, which every service of a deploy gets.
 */
const variablesIn = (change: ObservedChange): readonly string[] =>
  change.fields.flatMap(({ path, how }) => {
    const name = /\]\.env\.(.+)$/.exec(path)?.[1];
    const mayBeVersion = how === undefined && newImagesIn(change).length > 0;
    return name === undefined || mayBeVersion ? [] : `${name} ${how}`;
  });

const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((each) => b.includes(each));

const hasAllImages = (change: ObservedChange, other: ObservedChange): boolean => {
  const [names, images] = [newImagesIn(change).flat(), newImagesIn(other)];
  return images.length > 0 && images.every((each) => overlap(each, names));
};

/** Returns whether the deploy of `change` has given another workload the same new image or changed variable. */
export const areAlike = (change: ObservedChange, other: ObservedChange): boolean => {
  if (!isRelease(change) || !isRelease(other) || changesSamePart(change, other)) return false;
  if (!isSameDeploy(change, other)) return false;
  if (overlap(variablesIn(change), variablesIn(other))) return true;
  // One image in common is not enough, since unrelated programs share the image of a sidecar.
  return hasAllImages(change, other) || hasAllImages(other, change);
};
