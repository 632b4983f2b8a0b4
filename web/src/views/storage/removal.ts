import { useEffect } from 'react';
import { lastVolumeEvent } from '../../api/events';
import type { Volume } from '../../api/types';
import { isTemplate, type Site } from './site';

/** The name of a removed volume is given to the next new one, often before the list is read again. */
export function useOnRemoval({ storage, status }: Site, volumes: Volume[], onRemoval: () => void) {
  useEffect(() =>
    lastVolumeEvent.subscribe(() => {
      const event = lastVolumeEvent.get();
      const isOurs =
        volumes.some(({ volid }) => volid === event.volid) &&
        (storage.isShared || event.node === status.node);
      if (isOurs && ['free', 'rename', 'template'].includes(event.action ?? '')) onRemoval();
    }),
  );
}

/** A template can only be removed after its linked clones. */
export const clonesFirst = (volumes: Volume[]) =>
  volumes.toSorted((a, b) => Number(isTemplate(a)) - Number(isTemplate(b)));
