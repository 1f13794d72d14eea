// SPDX-License-Identifier: Apache-2.0
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { IconButton } from '../../ui/icon.tsx';
import type { Point } from './layout.ts';

/** A map does not open smaller than this, where its text can still be read; it scrolls instead. */
const READABLE_SCALE = 0.75;
const ZOOM_STEP = 1.25;

interface ViewportProps {
  /** When it changes, the zoom and the scroll position start over. */
  generation: number;
  extent: Point;
  /** Is in the middle when the map opens. */
  center: Point;
  /** More buttons. */
  tools: ComponentChildren;
  children: ComponentChildren;
}

/** Shows a part of a large drawing. It scrolls natively, so the wheel, the arrow keys and focus all move it. */
export const Viewport = ({ generation, extent, center, tools, children }: ViewportProps) => {
  const element = useRef<HTMLElement>(null);
  const [zoom, setZoom] = useState({ scale: 1, center, margin: '0' });
  const zoomTo = (scale: number, middle: Point) => {
    const { clientWidth = 0, clientHeight = 0 } = element.current ?? {};
    const spare = (room: number, size: number) =>
      Math.max(Math.floor((room - size * scale) / 2), 0);
    // Centered now rather than by the style sheet, which would move every node when the drawing grows.
    const margin = `${spare(clientHeight, extent.y)}px 0 0 ${spare(clientWidth, extent.x)}px`;
    setZoom({ scale, center: middle, margin });
  };
  const fitting = () => {
    const { clientWidth = 0, clientHeight = 0 } = element.current ?? {};
    return Math.min(clientWidth / extent.x, clientHeight / extent.y, 1.1);
  };
  const zoomBy = (factor: number) => {
    const box = element.current;
    if (!box) return;
    const x = (box.scrollLeft + box.clientWidth / 2) / zoom.scale;
    const y = (box.scrollTop + box.clientHeight / 2) / zoom.scale;
    zoomTo(Math.min(Math.max(zoom.scale * factor, 0.1), 2), { x, y });
  };
  useLayoutEffect(() => zoomTo(Math.max(fitting(), READABLE_SCALE), center), [generation]);
  useLayoutEffect(() => {
    const box = element.current;
    box?.scrollTo(
      zoom.center.x * zoom.scale - box.clientWidth / 2,
      zoom.center.y * zoom.scale - box.clientHeight / 2,
    );
  }, [zoom]);
  return (
    <div class="viewport">
      <div class="tools">
        <IconButton icon="plus" label="Zoom in" onClick={() => zoomBy(ZOOM_STEP)} />
        <IconButton icon="minus" label="Zoom out" onClick={() => zoomBy(1 / ZOOM_STEP)} />
        <button type="button" onClick={() => zoomTo(fitting(), center)}>
          Fit
        </button>
        {tools}
      </div>
      <section
        ref={element}
        aria-label="Graph of services"
        onPointerMove={(event) => {
          if (event.pointerType === 'mouse' && event.buttons === 1)
            event.currentTarget.scrollBy(-event.movementX, -event.movementY);
        }}
      >
        <div
          class="scaled"
          style={{
            margin: zoom.margin,
            width: `${Math.floor(extent.x * zoom.scale)}px`,
            height: `${Math.floor(extent.y * zoom.scale)}px`,
          }}
        >
          <div
            style={{ width: `${extent.x}px`, height: `${extent.y}px`, scale: String(zoom.scale) }}
          >
            {children}
          </div>
        </div>
      </section>
    </div>
  );
};
