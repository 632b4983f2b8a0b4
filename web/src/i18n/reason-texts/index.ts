// The English sentences are in storaged/wire/message-codes-list.c.
import { advice } from './advice';
import { cluster } from './cluster';
import { input } from './input';
import { san } from './san';
import { servers } from './servers';
import { storage } from './storage';

export const reasonTexts = { ...advice, ...cluster, ...input, ...san, ...servers, ...storage };
