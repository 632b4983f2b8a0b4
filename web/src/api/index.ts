export { ApiError, path, request, type Params } from './client';
export { useCluster, type Cluster, type ClusterNode } from './cluster';
export { useObstacle, type Need } from './obstacle';
export { useApi, useApiEach, useChange } from './queries';
export { useUser } from './session';
export { finished } from './task';
