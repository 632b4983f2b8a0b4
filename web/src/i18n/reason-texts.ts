import type { ReasonTexts } from './reasons';

export const reasonTexts: ReasonTexts = {
  NODE_OFFLINE: ["Knoten '{node}' ist offline", "节点 '{node}' 已离线", "вузол '{node}' не в мережі"],
};
