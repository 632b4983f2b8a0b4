import { createStore, useStore } from '../store';

const announcement = createStore('');

/** Tells users of screen readers about a change. */
export const announce = announcement.set;

export const LiveRegion = () => (
  <div className="pf-v6-screen-reader" aria-live="polite">
    {useStore(announcement)}
  </div>
);
