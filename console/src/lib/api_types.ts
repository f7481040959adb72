// Declares the schemas of the HTTP API. scripts/tidy --fix generates this file from docs/reference/openapi.json.

export type Flows = Flow[];
/**
 * allow, deny or reject, in any case
 */
export type PolicyAction = string;
export type PolicySetIds = [string, ...string[]];
/**
 * networks of IPv4 or IPv6
 */
export type PolicyPrefixes = string[];
export type PolicyAddresses = string[];
export type PolicyPorts = (number | string)[];
export type PolicyOctets = number[];
/**
 * a regular expression, a list of names, or both in an object
 */
export type PolicyTlsName = string | [string, ...string[]] | PolicyNameMatch;
export type PolicyTexts = string[];
export type PolicyNames = string[];
export type ServiceAccountTokens = ServiceAccountToken[];
export type ServiceAccounts = ServiceAccount[];

export interface ApiSchemas {
	AccessChanges?: AccessChanges;
	AffectedToken?: AffectedToken;
	AffectedTokens?: AffectedTokens;
	AuditFinding?: AuditFinding;
	AuditFindings?: AuditFindings;
	AuthUser?: AuthUser;
	Block?: Block;
	CaptureSummary?: CaptureSummary;
	CatalogueEntry?: CatalogueEntry;
	Change?: Change;
	Client?: Client;
	ClientDestination?: ClientDestination;
	ClientList?: ClientList;
	ClientStep?: ClientStep;
	ClientSummary?: ClientSummary;
	ClientWorkload?: ClientWorkload;
	ClusterAdminister?: ClusterAdminister;
	ClusterInfo?: ClusterInfo;
	ClusterInfoNode?: ClusterInfoNode;
	ClusterMember?: ClusterMember;
	ClusterMembers?: ClusterMembers;
	Counters?: Counters;
	DataPlane?: DataPlane;
	DataPlaneStatus?: DataPlaneStatus;
	DeliveryCounts?: DeliveryCounts;
	DeliveryProgress?: DeliveryProgress;
	DeniedCount?: DeniedCount;
	DnsCache?: DnsCache;
	DnsExplanation?: DnsExplanation;
	DnsGrant?: DnsGrant;
	DnsGrants?: DnsGrants;
	DnsQuery?: DnsQuery;
	EmittedEvent?: EmittedEvent;
	Error?: Error;
	ExamplePacket?: ExamplePacket;
	ExplainRequest?: ExplainRequest;
	Fabric?: Fabric;
	FabricInfo?: FabricInfo;
	FabricMember?: FabricMember;
	Feed?: Feed;
	FeedEntry?: FeedEntry;
	FeedOmissions?: FeedOmissions;
	FeedRequest?: FeedRequest;
	FeedVersion?: FeedVersion;
	FieldChange?: FieldChange;
	Flow?: Flow;
	Flows?: Flows;
	Health?: Health;
	HistoryPage?: HistoryPage;
	HistoryRecord?: HistoryRecord;
	Integration?: Integration;
	IntegrationCreate?: IntegrationCreate;
	IntegrationUpdate?: IntegrationUpdate;
	InterceptCa?: InterceptCa;
	InterceptCaStatus?: InterceptCaStatus;
	InterceptCaUpload?: InterceptCaUpload;
	LeaderlessMember?: LeaderlessMember;
	LeaderlessStatus?: LeaderlessStatus;
	ListedClient?: ListedClient;
	MemberConfig?: MemberConfig;
	MemberLabels?: MemberLabels;
	MemberRemove?: MemberRemove;
	MintedServiceAccountToken?: MintedServiceAccountToken;
	NamedPolicy?: NamedPolicy;
	NamedPolicyGroup?: NamedPolicyGroup;
	Nat?: Nat;
	NodeDrain?: NodeDrain;
	NodeError?: NodeError;
	NodeStatus?: NodeStatus;
	OwnNode?: OwnNode;
	PacketExplanation?: PacketExplanation;
	PacketOutcome?: PacketOutcome;
	Pair?: Pair;
	PairNode?: PairNode;
	PerformanceMode?: PerformanceMode;
	PerformanceModeUpdate?: PerformanceModeUpdate;
	Policy?: Policy;
	PolicyAction?: PolicyAction;
	PolicyAddresses?: PolicyAddresses;
	PolicyConflict?: PolicyConflict;
	PolicyDiagnostic?: PolicyDiagnostic;
	PolicyDifference?: PolicyDifference;
	PolicyEdit?: PolicyEdit;
	PolicyFix?: PolicyFix;
	PolicyGroup?: PolicyGroup;
	PolicyHttp?: PolicyHttp;
	PolicyHttpHeaders?: PolicyHttpHeaders;
	PolicyHttpHost?: PolicyHttpHost;
	PolicyHttpPath?: PolicyHttpPath;
	PolicyHttpQuery?: PolicyHttpQuery;
	PolicyHttpRequest?: PolicyHttpRequest;
	PolicyHttpResponse?: PolicyHttpResponse;
	PolicyInboundRule?: PolicyInboundRule;
	PolicyInjectionRule?: PolicyInjectionRule;
	PolicyKubernetesSource?: PolicyKubernetesSource;
	PolicyLabels?: PolicyLabels;
	PolicyLint?: PolicyLint;
	PolicyMatch?: PolicyMatch;
	PolicyMerge?: PolicyMerge;
	PolicyNameMatch?: PolicyNameMatch;
	PolicyNames?: PolicyNames;
	PolicyNodeSelector?: PolicyNodeSelector;
	PolicyOctets?: PolicyOctets;
	PolicyPodSelector?: PolicyPodSelector;
	PolicyPorts?: PolicyPorts;
	PolicyPrefixes?: PolicyPrefixes;
	PolicyProposal?: PolicyProposal;
	PolicyRegexes?: PolicyRegexes;
	PolicyReplay?: PolicyReplay;
	PolicyRevision?: PolicyRevision;
	PolicyRule?: PolicyRule;
	PolicySet?: PolicySet;
	PolicySetEntry?: PolicySetEntry;
	PolicySetIds?: PolicySetIds;
	PolicySource?: PolicySource;
	PolicySources?: PolicySources;
	PolicyStatus?: PolicyStatus;
	PolicyTelemetry?: PolicyTelemetry;
	PolicyTest?: PolicyTest;
	PolicyTestRun?: PolicyTestRun;
	PolicyTexts?: PolicyTexts;
	PolicyTls?: PolicyTls;
	PolicyTlsName?: PolicyTlsName;
	PolicyValues?: PolicyValues;
	Preset?: Preset;
	PresetList?: PresetList;
	Readiness?: Readiness;
	ReplayTotals?: ReplayTotals;
	ReplayedTraffic?: ReplayedTraffic;
	RevokedToken?: RevokedToken;
	Rollout?: Rollout;
	RouteTakeover?: RouteTakeover;
	RulePage?: RulePage;
	RuleUsage?: RuleUsage;
	ServiceAccount?: ServiceAccount;
	ServiceAccountFields?: ServiceAccountFields;
	ServiceAccountToken?: ServiceAccountToken;
	ServiceAccountTokenFields?: ServiceAccountTokenFields;
	ServiceAccountTokens?: ServiceAccountTokens;
	ServiceAccounts?: ServiceAccounts;
	Session?: Session;
	SetMatch?: SetMatch;
	SigningKey?: SigningKey;
	SsoChoice?: SsoChoice;
	SsoProvider?: SsoProvider;
	SsoProviderCreate?: SsoProviderCreate;
	SsoProviderTest?: SsoProviderTest;
	SsoProviderUpdate?: SsoProviderUpdate;
	StartedCapture?: StartedCapture;
	Stats?: Stats;
	StatsByDecision?: StatsByDecision;
	SuggestedRule?: SuggestedRule;
	TakeoverResource?: TakeoverResource;
	Talker?: Talker;
	ThreatFeed?: ThreatFeed;
	ThreatFeedCounts?: ThreatFeedCounts;
	ThreatFeedSettings?: ThreatFeedSettings;
	ThreatFeedStatus?: ThreatFeedStatus;
	ThreatFinding?: ThreatFinding;
	ThreatFindings?: ThreatFindings;
	ThreatIntelSettings?: ThreatIntelSettings;
	ThreatIntelSettingsUpdate?: ThreatIntelSettingsUpdate;
	ThreatSilence?: ThreatSilence;
	ThreatSilenceCreate?: ThreatSilenceCreate;
	ThreatSilences?: ThreatSilences;
	TokenLogin?: TokenLogin;
	TrafficHistory?: TrafficHistory;
	TrafficStep?: TrafficStep;
	UnconfirmedRevision?: UnconfirmedRevision;
	Voters?: Voters;
	VotersReplace?: VotersReplace;
}
/**
 * which clients gain or lose what
 */
export interface AccessChanges {
	/**
	 * false: changes may be missing, and a listed one may have further exceptions
	 */
	complete: boolean;
	/**
	 * up to 50 of each effect, and as many conditional ones
	 */
	changes: {
		/**
		 * inspects: the decryption, the HTTP or certificate restrictions, or the injected secrets change
		 */
		effect: "closes" | "opens" | "redirects" | "inspects";
		sentence: string;
		/**
		 * it applies only if a name resolves to a particular address
		 */
		conditional: boolean;
		example: ExamplePacket;
		/**
		 * the rules and defaults that decide, in words
		 */
		rules_before: string[];
		rules_after: string[];
	}[];
}
export interface ExamplePacket {
	source: string;
	destination: string;
	protocol: string;
	source_port: number;
	destination_port: number;
	icmp_type: number;
	icmp_code: number;
	hostname?: string;
	inbound?: boolean;
	any_external_address?: boolean;
}
export interface AffectedToken {
	id: string;
	name: string | null;
	service_account_id: string;
}
export interface AffectedTokens {
	/**
	 * those of the service account sub; the tokens of a person are not recorded
	 */
	own: AffectedToken[];
	created: AffectedToken[];
}
export interface AuditFinding {
	finding_type:
		"dns_deny" | "l4_deny" | "tls_deny" | "icmp_deny" | "auth_sso" | "nat_exhausted" | "blocked" | "admission_deny";
	policy_id: string | null;
	source_group: string;
	hostname: string | null;
	dst_ip: string | null;
	dst_port: number | null;
	proto: number | null;
	/**
	 * why the service plane last refused a connection or request
	 */
	reason?: string;
	/**
	 * the cause, after the method and path of a request; without a reason, a hint
	 */
	detail?: string;
	/**
	 * one address that an audited query received
	 */
	resolved_ip?: string;
	/**
	 * inferred from DNS answers; the connection did not show it
	 */
	fqdn: string | null;
	/**
	 * the sampled clients that resolved fqdn, themselves or through a site resolver; absent if none is known
	 *
	 * @maxItems 8
	 */
	fqdn_resolved_by?: string[];
	sni: string | null;
	icmp_type: number | null;
	icmp_code: number | null;
	query_type: number | null;
	/**
	 * Unix time
	 */
	first_seen: number;
	/**
	 * Unix time
	 */
	last_seen: number;
	count: number;
	node_ids: string[];
	/**
	 * null: a default decided
	 */
	rule: string | null;
	/**
	 * of the policy that denied last
	 */
	revision: number;
	/**
	 * when the node that denied last began to enforce that revision
	 */
	enforced_since: string | null;
	/**
	 * @maxItems 8
	 */
	sample_src_ips: string[];
	/**
	 * namespace/pod or node/name; absent without a Kubernetes source
	 *
	 * @maxItems 8
	 */
	sample_workloads?: string[];
	/**
	 * the method and path of denied HTTP requests; absent without any
	 *
	 * @maxItems 32
	 */
	sample_requests?: string[];
	/**
	 * of a dns_deny: the ports that clients sent with the name to the explicit proxy port; absent without any
	 *
	 * @maxItems 32
	 */
	sample_ports?: number[];
	/**
	 * allowed, although a rule in audit mode denies it
	 */
	audited: boolean;
}
export interface AuditFindings {
	items: AuditFinding[];
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
}
export interface NodeError {
	/**
	 * decimal
	 */
	node_id: string;
	error: string;
	/**
	 * The node was removed then, and node_id is its name.
	 */
	removed_at?: string;
	/**
	 * the name of the member, if it has reported one
	 */
	name?: string;
}
export interface AuthUser {
	sub: string;
	sa_id: string | null;
	/**
	 * Unix time in seconds
	 */
	exp: number | null;
	roles: string[];
}
export interface Block {
	network: string;
	since: string;
	until: string;
	by: string;
	reason: string;
	exempt: string[];
	/**
	 * other addresses of the blocked host, as this node sees them
	 */
	also_covers: string[];
}
export interface CaptureSummary {
	packets: number;
	lost: number;
	bytes: number;
	reason: string;
}
export interface CatalogueEntry {
	id: string;
	title: string;
	description: string;
	licence: string;
	licence_url: string;
	url: string;
	format: string;
	interval_secs: number;
	threat_severity: string;
}
export interface Change {
	time: string;
	time_ms: number;
	id: number;
	kind: "change" | "login" | "refusal";
	node: string;
	author: string;
	sub: string;
	peer: string;
	action: string;
	request: string;
	detail: string;
	status: number;
	/**
	 * a sentence for people; absent in entries of earlier releases
	 */
	description?: string;
	/**
	 * internal
	 */
	position?: string;
}
export interface Client {
	address: string;
	name: string;
	label: string;
	workload: string;
	reverse_dns: string;
	group: string;
}
export interface ClientDestination {
	name: string;
	/**
	 * as hostname_source of a record; empty for an address
	 */
	name_source: string;
	service: string;
	direction: string;
	verdict: "allowed" | "audited" | "denied";
	count: number;
	bytes_out: number;
	bytes_in: number;
	last_ms: number;
}
export interface ClientList {
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	/**
	 * false: the list has reached its limit of 1000
	 */
	items_complete: boolean;
	items: ListedClient[];
}
export interface ListedClient {
	address: string;
	label: string;
	workload: string;
	group: string;
	last_ms: number;
	records: number;
	/**
	 * the node that saw the client last
	 */
	node: string;
}
export interface ClientStep {
	time: number;
	bytes: number;
	allowed: number;
	audited: number;
	denied: number;
}
export interface ClientSummary {
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	step_s: number;
	/**
	 * false: only the 100 with the most bytes are listed
	 */
	destinations_complete: boolean;
	/**
	 * the same for denials, which include audited traffic
	 */
	denials_complete: boolean;
	truncated: boolean;
	timeline: ClientStep[];
	destinations: ClientDestination[];
	/**
	 * the Kubernetes pods or nodes that had the address in the period, the latest first
	 */
	workloads: ClientWorkload[];
	denials: ClientDestination[];
}
export interface ClientWorkload {
	name: string;
	first_ms: number;
	last_ms: number;
}
export interface ClusterAdminister {
	argument?: string | null;
}
export interface ClusterInfo {
	generated_at: string;
	cluster_id: string;
	epoch: number;
	/**
	 * node id, decimal
	 */
	self: string;
	is_leader: boolean;
	/**
	 * node id, decimal; null: none is known
	 */
	leader: string | null;
	term: number;
	last_index: number;
	commit_index: number;
	/**
	 * on this node
	 */
	applied_index: number;
	voter_count: number;
	/**
	 * voters that a write needs
	 */
	quorum: number;
	/**
	 * as this node sees them, itself included
	 */
	voters_connected: number;
	ha: boolean | "read-only-safe";
	plan: string | null;
	/**
	 * the newest that any node has told of
	 */
	policy_revision: number;
	nodes: ClusterInfoNode[];
	/**
	 * nodes that were members
	 */
	removed: string[];
	warnings: string[];
	/**
	 * where clients reach this node
	 */
	external_url: string;
	/**
	 * how many more voters can fail before writes stop
	 */
	losses_survived: number;
	fabrics?: Fabric[];
	pair?: Pair;
	records?: LeaderlessStatus;
}
export interface ClusterInfoNode {
	/**
	 * decimal
	 */
	node_id: string;
	uuid: string;
	raft_id: string;
	endpoint: string;
	/**
	 * of its join listener; null: not told yet
	 */
	join_endpoint: string | null;
	role: "leader" | "follower" | "learner";
	is_voter: boolean;
	is_self: boolean;
	status: "pending" | "active" | "removed";
	connected: boolean;
	/**
	 * round trip
	 */
	heard_ms: number | null;
	/**
	 * from the middle one of all members
	 */
	clock_offset_ms: number | null;
	last_error: string | null;
	/**
	 * of its neuwerkd; absent if unknown
	 */
	version?: string;
	/**
	 * revision of the policy that the node enforces; null: not reported yet
	 */
	dataplane_applied_rev: number | null;
	/**
	 * the same, because the proxy reads the policy that XDP uses
	 */
	service_applied_rev: number | null;
	/**
	 * why that is not the newest
	 */
	policy_fault: string | null;
	certificate_expires_at: string | null;
	/**
	 * null: only the leader knows
	 */
	matched_index: number | null;
	lag_entries: number | null;
	caught_up: boolean;
	/**
	 * absent, like zone and drained, until the node has reported it
	 */
	name?: string;
	zone?: string;
	drained?: boolean;
	/**
	 * for how long this node has seen it unreachable
	 */
	away_ms?: number;
}
export interface Fabric {
	name: string;
	/**
	 * joined, catching up or out
	 */
	state: string;
	transports: string[];
	key_is_trusted: boolean;
	compression: boolean;
	members_up: number;
	refused: {
		[k: string]: unknown;
	};
	seeds: {
		[k: string]: unknown;
	}[];
	keys: {
		[k: string]: unknown;
	}[];
	members: FabricMember[];
}
export interface FabricMember {
	id: string;
	name: string;
	uuid: string;
	is_self: boolean;
	state: string;
	zone: string;
	version: string;
	endpoint: string;
	transports: string[];
	listeners: {
		[k: string]: unknown;
	}[];
	answers_udp: boolean | null;
	signer: string;
	clock_offset_ms: number | null;
	heard_ms_ago: number | null;
	trusted: boolean;
	/**
	 * of its EC2 instance, with discovery by tag
	 */
	instance_id: string | null;
	/**
	 * only in cluster info, once the member has reported it
	 */
	drained?: boolean;
}
export interface Pair {
	self: PairNode;
	peer: PairNode | null;
	in_sync: boolean;
	lag_ms: number;
	sent_flows: number;
	received_flows: number;
	refused_flows: number;
	peer_endpoint: string;
	/**
	 * the command that sets up a replacement of the peer
	 */
	peer_setup: string;
	differences: string[];
	warnings: string[];
	takeover?: RouteTakeover;
}
export interface PairNode {
	node: number;
	role: "active" | "standby";
	ready: boolean;
	maintenance: boolean;
	keepalived: "running" | "outdated" | "silent" | "unknown";
	priority: number;
	faults: string[];
}
export interface RouteTakeover {
	resources: TakeoverResource[];
	last_error: {
		message: string;
		code: string;
		time: string;
	} | null;
}
export interface TakeoverResource {
	kind: "route" | "floating_address" | "elastic_address" | "command";
	name: string;
	state: "unknown" | "here" | "moving" | "elsewhere" | "blackhole" | "missing";
	/**
	 * what it points at; empty if the cloud does not say
	 */
	target: string;
	/**
	 * the last check failed, so state and target are the last known ones
	 */
	stale: boolean;
	/**
	 * the last claim or dry run of this node succeeded
	 */
	permitted: boolean;
	/**
	 * the present error, or empty
	 */
	error: string;
}
export interface LeaderlessStatus {
	mode: "leaderless" | "separate";
	fabric: string;
	/**
	 * equal at members that have the same records
	 */
	digest: string;
	members: LeaderlessMember[];
	conflicts: {
		revision: number;
		node: string;
		author: string;
		time: string;
		message: string;
	}[];
	held_writes: number;
	warnings: string[];
}
export interface LeaderlessMember {
	id: string;
	name: string;
	endpoint: string;
	self: boolean;
	up: boolean;
	current: boolean;
	fault: string;
	/**
	 * of its EC2 instance, with discovery by tag
	 */
	instance_id: string | null;
}
export interface ClusterMember {
	/**
	 * node id, decimal
	 */
	node_id: string;
	raft_id: string;
	addr: string;
	role: "leader" | "follower" | "learner";
	is_voter: boolean;
	cloud_status: "unknown" | "missing_from_discovery";
	drain_state: string | null;
	termination_event_id: string | null;
	auto_evict_reason: string | null;
}
export interface ClusterMembers {
	members: ClusterMember[];
}
export interface Counters {
	counters: {
		stage: "xdp" | "poller";
		verdict: string;
		fate: string;
		why: string;
		packets: number;
		bytes: number;
	}[];
}
export interface DataPlane {
	node_id: string;
	hostname: string;
	version: string;
	config_version: number;
	config_hash: number;
	config_hash_hex: string;
	last_heartbeat: string;
	status: "connected" | "stale";
	connection: "open" | "closed";
	last_error: string | null;
	delivery: "applied" | "pending" | "held" | "refused" | "stale" | "ahead";
	why: string | null;
	/**
	 * its topmost relay
	 */
	via: string | null;
	draining: boolean;
	revoked: boolean;
	/**
	 * it trusts the key of an earlier installation
	 */
	adoptable: boolean;
	certificate_expires: string | null;
	warnings: {
		code: "clone" | "certificate" | "hostname_rules" | "interception_ca";
		message: string;
	}[];
	/**
	 * fingerprint of the CA that signed its intermediate
	 */
	interception_ca: string | null;
	/**
	 * of its EC2 instance, with cloud.aws.report_instance
	 */
	instance_id: string | null;
	node_status: {
		[k: string]: unknown;
	};
	epoch: number;
	relay: boolean;
	has_data_ports: boolean;
	bundles_sent: number;
	bytes_sent: number;
}
export interface DataPlaneStatus {
	role: string;
	node_id: string;
	cp_address: string;
	connected: boolean;
	/**
	 * no newer policy would come
	 */
	cut_off: boolean;
	has_config: boolean;
	config_version: number;
	config_hash: number;
	config_hash_hex: string;
	last_error: string | null;
	last_reload_error: string | null;
	epoch: number;
	draining: boolean;
}
export interface DeliveryCounts {
	total: number;
	applied: number;
	refused: number;
	ahead: number;
	pending: number;
	stale: number;
	held: number;
}
export interface DeliveryProgress {
	version: number;
	source: string;
	message: string;
	rollout: Rollout | null;
	nodes: DeliveryCounts;
	/**
	 * at most 100, the gravest first
	 */
	missing: {
		[k: string]: unknown;
	}[];
	warnings: string[];
	/**
	 * a member that did not answer
	 */
	incomplete: string | null;
}
export interface Rollout {
	stage: number;
	stages: number;
	percent: number;
	waiting: string;
	blocked: boolean;
	canaries: string[];
}
export interface DeniedCount {
	kind: "client" | "destination";
	name: string;
	count: number;
}
export interface DnsCache {
	entries: {
		hostname: string;
		ips: string[];
		/**
		 * Unix time
		 */
		last_seen: number;
		/**
		 * seconds that are left
		 */
		ttl?: number;
		groups?: string[];
	}[];
}
export interface DnsExplanation {
	hostname: string;
	allowed: boolean;
	audited: boolean;
	why: string;
	source_group: string;
	rule: string;
	generation: number;
	/**
	 * this node has a DNS proxy
	 */
	served: boolean;
	/**
	 * the response code that the client gets; empty without a proxy
	 */
	response?: string;
	addresses?: string[];
	aliases?: string[];
	grants: DnsGrant[];
	total: number;
}
export interface DnsGrant {
	hostname: string;
	address: string;
	source_group: string;
	answered_at: string;
	until: string;
	/**
	 * a flow holds it, so until moves on
	 */
	in_use: boolean;
}
export interface DnsGrants {
	grants: DnsGrant[];
	total: number;
}
export interface DnsQuery {
	time_ms: number;
	source_address: string;
	hostname: string;
	query_type: string;
	response: string;
	reason: string;
	allowed: boolean;
	audited: boolean;
	group_name: string;
	rule_name: string;
	generation: number;
	addresses: string[];
}
export interface EmittedEvent {
	topic: string;
	subject: string;
	until: string | null;
	fabrics: string[];
	/**
	 * where the event applies
	 */
	scope: "node" | "cluster" | "fabric";
	/**
	 * another member of a fabric has answered
	 */
	reached_peer: boolean;
	/**
	 * unblocked addresses of a blocked neighbour
	 */
	other_addresses: string[];
	/**
	 * the tokens that the subject has created
	 */
	revoked_tokens: RevokedToken[];
	warnings: string[];
}
export interface RevokedToken {
	id: string;
	service_account_id: string;
	name: string;
}
export interface Error {
	error: string;
	Error?: string;
	Timestamp?: string;
	/**
	 * the code of a refused SSO login
	 */
	reason?: string;
	/**
	 * the claims of a refused SSO login
	 */
	claims?: {
		[k: string]: unknown;
	};
	/**
	 * with Error and Timestamp, only from /reload and /api/v1/config
	 */
	Success?: boolean;
}
export interface ExplainRequest {
	source: string;
	/**
	 * an address, a hostname or a URL
	 */
	destination: string;
	/**
	 * for an address: the name under which the client reaches it
	 */
	hostname?: string;
	/**
	 * whether the connection has that name as its TLS server name or Host; by default only on ports 80 and 443
	 */
	shows_hostname?: boolean;
	/**
	 * for a URL; GET by default
	 */
	method?: string;
	/**
	 * for a URL
	 */
	headers?: {
		[k: string]: string;
	};
	/**
	 * tcp, udp, icmp, icmpv6, esp, gre or a number; required without a URL
	 */
	protocol?: string;
	source_port?: number;
	destination_port?: number;
	icmp_type?: number;
	icmp_code?: number;
}
/**
 * from a node outside a Raft cluster
 */
export interface FabricInfo {
	generated_at: string;
	external_url: string;
	nodes: [];
	warnings: string[];
	fabrics: Fabric[];
	pair?: Pair;
	records?: LeaderlessStatus;
}
export interface Feed {
	name: string;
	/**
	 * the scheme and host, or upload
	 */
	source: string;
	format: string | null;
	select: string[];
	keep_reserved: boolean;
	use_url_hosts: boolean;
	include_subdomains: boolean;
	interval_secs: number;
	threat_severity: string;
	state: "downloading" | "current" | "held" | "stale" | "empty";
	problem: string;
	/**
	 * a node id
	 */
	last_attempt_by: string | null;
	last_attempt_at: string | null;
	last_success_at: string | null;
	next_attempt_at: string | null;
	age_secs: number | null;
	/**
	 * sets of the policy
	 */
	used_by: string[];
	/**
	 * no enabled rule or group uses it
	 */
	unused: boolean;
	enforced: FeedVersion | null;
	held: FeedVersion | null;
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface FeedVersion {
	id: string;
	format: string;
	published: string | null;
	networks: number;
	hostnames: number;
	/**
	 * entries that rules ignore
	 */
	alert_only: number;
	ipv4_addresses: number;
	/**
	 * networks of 48 bits
	 */
	ipv6_sites: number;
	skipped: FeedOmissions;
	reserved: FeedOmissions;
	ignored: FeedOmissions;
	never_blocked: FeedOmissions;
	warnings: string[];
	/**
	 * a sample; not in the list of feeds
	 */
	entries?: FeedEntry[];
}
export interface FeedOmissions {
	count: number;
	examples: {
		position: number;
		what: string;
	}[];
}
export interface FeedEntry {
	entry: string;
	kind: "network" | "host" | "exception" | "url_host";
	tcp_ports: number[];
	udp_ports: number[];
	expires: string | null;
}
export interface FeedRequest {
	url?: string;
	headers?: string[];
	/**
	 * instead of url
	 */
	content_base64?: string;
	format?: string;
	select?: string[];
	keep_reserved?: boolean;
	use_url_hosts?: boolean;
	include_subdomains?: boolean;
	interval_secs?: number;
	threat_severity?: "none" | "low" | "medium" | "high" | "critical";
}
export interface FieldChange {
	path: string;
	field: string;
	from: unknown;
	to: unknown;
}
export interface Flow {
	hostname: string;
	hostname_source: "" | "observed" | "client_lookup" | "resolver_lookup" | "other_lookup";
	group_name: string;
	rule_name: string;
	workload: string;
	inside_address: string;
	inside_port: number;
	remote_address: string;
	remote_port: number;
	external_address: string;
	external_port: number;
	protocol: string;
	state: string;
	idle_seconds: number;
	packets_out: number;
	packets_in: number;
	bytes_out: number;
	bytes_in: number;
	generation: number;
	server_name: string;
	direction: string;
	age_ms: number;
	is_copy: boolean;
}
export interface Health {
	status: "ok";
}
export interface HistoryPage {
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	next: string | null;
	items: HistoryRecord[];
}
export interface HistoryRecord {
	time: string;
	time_ms: number;
	id: number;
	node: string;
	client: string;
	workload: string;
	kind: "connection" | "dns" | "request";
	verdict: "allowed" | "audited" | "denied";
	direction: string;
	/**
	 * the label that the client has now
	 */
	label: string;
	hostname: string;
	/**
	 * observed: the traffic had the name; any other name is inferred from DNS
	 */
	hostname_source: "" | "observed" | "client_lookup" | "resolver_lookup" | "unknown";
	address: string;
	protocol: string;
	port: number;
	group: string;
	rule: string;
	detail: string;
	count: number;
	bytes_out: number;
	bytes_in: number;
	aggregated: boolean;
}
export interface Integration {
	id: string;
	created_at: string;
	name: string;
	kind: "kubernetes";
	api_server_url: string;
	ca_cert_pem: string;
	auth_type: "service_account_token";
	token_configured: boolean;
	/**
	 * absent if the token names no end
	 */
	token_expires_at?: string;
}
export interface IntegrationCreate {
	name: string;
	kind: string;
	/**
	 * https, or http to this machine
	 */
	api_server_url: string;
	ca_cert_pem: string;
	/**
	 * never answered
	 */
	service_account_token: string;
}
export interface IntegrationUpdate {
	/**
	 * https, or http to this machine
	 */
	api_server_url: string;
	ca_cert_pem: string;
	/**
	 * never answered
	 */
	service_account_token: string;
}
export interface InterceptCa {
	/**
	 * SHA-256 of the PEM text, in hex
	 */
	fingerprint_sha256: string;
	subject?: string;
	/**
	 * SHA-256 of the DER, in hex
	 */
	certificate_sha256?: string;
	not_before?: string;
	not_after?: string;
	warnings: string[];
}
export interface InterceptCaStatus {
	configured: boolean;
	/**
	 * null until it is set
	 */
	source: "local" | "cluster" | null;
	/**
	 * SHA-256 of the PEM text, in hex
	 */
	fingerprint_sha256: string | null;
	subject?: string;
	/**
	 * SHA-256 of the DER, in hex
	 */
	certificate_sha256?: string;
	not_before?: string;
	not_after?: string;
	warnings?: string[];
	next?: InterceptCa;
	previous?: InterceptCa;
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface InterceptCaUpload {
	/**
	 * the CA certificate, and its issuers if it is an intermediate
	 */
	ca_cert_pem: string;
	/**
	 * this or ca_key_der_b64
	 */
	ca_key_pem?: string | null;
	ca_key_der_b64?: string | null;
}
export interface MemberConfig {
	lines: string[];
	/**
	 * a member has this address already
	 */
	is_member: boolean;
}
export interface MemberLabels {
	uuid: string;
	name: string;
	zone: string;
	version: string;
}
export interface MemberRemove {
	/**
	 * @default false
	 */
	force?: boolean | null;
}
export interface MintedServiceAccountToken {
	token: string;
	token_meta: ServiceAccountToken;
}
export interface ServiceAccountToken {
	id: string;
	service_account_id: string;
	name: string | null;
	created_at: string;
	created_by: string;
	expires_at: string | null;
	revoked_at: string | null;
	/**
	 * up to 60 s late
	 */
	last_used_at: string | null;
	kid: string;
	role: "monitor" | "readonly" | "admin";
	/**
	 * suspended: refused while its role exceeds the account's
	 */
	status: "active" | "suspended" | "revoked";
}
export interface NamedPolicy {
	/**
	 * Version of the policy language. A document that has this key never keeps the meanings of version 1. It is not stored.
	 */
	language?: number | null;
	/**
	 * Action for traffic that no group decides. If omitted, the default is written into the stored policy.
	 */
	default_policy?: PolicyAction | null;
	/**
	 * Default match_dns_binding for all rules.
	 */
	match_dns_binding?: "strict" | "loose" | null;
	/**
	 * Order in which the DNS proxy evaluates a query.
	 */
	dns_order?: "packet" | "first_group" | null;
	/**
	 * Named sets that groups and rules refer to. An API client that omits this key inherits the current sets.
	 */
	sets?: PolicySet[];
	/**
	 * Groups of clients, each with its own rules.
	 */
	source_groups?: NamedPolicyGroup[];
	/**
	 * Port forwards and other rules for connections from outside. An API client that omits this key inherits the current rules.
	 */
	inbound?: PolicyInboundRule[];
	/**
	 * Up to 256 rules that put stored secrets into request headers. An API client that omits this key inherits the current rules.
	 */
	inject?: PolicyInjectionRule[];
	/**
	 * Up to 10,000 test packets with expected results. A write is rejected if a test that it contains fails. An API client that omits this key inherits the current tests, which only warn.
	 *
	 * @maxItems 10000
	 */
	tests?: PolicyTest[];
	/**
	 * Removed. Set mode on a group or rule.
	 * @deprecated
	 */
	mode?: null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicySet {
	/**
	 * Unique set name: up to 64 letters, digits, dots, hyphens and underscores.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the set is empty.
	 */
	enabled?: boolean | null;
	/**
	 * Addresses, networks, ranges and hostnames, or else ports and port ranges.
	 */
	entries?: (string | number | PolicySetEntry)[];
	/**
	 * Feeds whose entries are in the set, as shown by neuwerkctl feed list.
	 */
	feeds?: PolicySetIds;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicySetEntry {
	/**
	 * The entry.
	 */
	value: string | number;
	/**
	 * Time at which the entry expires.
	 */
	expires?: string | null;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface NamedPolicyGroup {
	/**
	 * Unique group name, shown in events, metrics and explain. Avoid internal, inbound, default and dns-intercept, which Neuwerk uses itself.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the group has no clients.
	 */
	enabled?: boolean | null;
	/**
	 * Groups with lower values are evaluated first. Ties follow document order.
	 */
	priority?: number | null;
	/**
	 * Mode of the group's rules and its default_action. In audit mode, a deny is reported and the traffic passes.
	 */
	mode?: "audit" | "enforce" | null;
	/**
	 * Clients in the group. A client must be in one of the lists. At least one list needs an entry.
	 */
	sources: PolicySources;
	/**
	 * Rules of the group. The first matching rule decides.
	 */
	rules?: PolicyRule[];
	/**
	 * Action when no rule of the group matches.
	 */
	default_action?: PolicyAction | null;
	/**
	 * With deny, the entries of all threat feeds are denied before the first rule of the group.
	 */
	threat_action?: "alert" | "deny" | null;
	/**
	 * With true, hosts also applies to clients that resolve names elsewhere.
	 */
	any_resolver?: boolean | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * at least one source
 */
export interface PolicySources {
	/**
	 * Source networks. 0.0.0.0/0 matches every IPv4 client on the inside, and ::/0 every IPv6 client.
	 */
	cidrs?: PolicyPrefixes;
	/**
	 * Individual source addresses.
	 */
	ips?: PolicyAddresses;
	/**
	 * Sets whose addresses are sources.
	 */
	sets?: PolicySetIds;
	/**
	 * Pods or nodes of a Kubernetes cluster.
	 */
	kubernetes?: PolicyKubernetesSource[];
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * either pod_selector or node_selector
 */
export interface PolicyKubernetesSource {
	/**
	 * Integration name, as shown by neuwerkctl integration list.
	 */
	integration: string;
	/**
	 * Selects pods. Set either this key or node_selector.
	 */
	pod_selector?: PolicyPodSelector | null;
	/**
	 * Selects nodes. Set either this key or pod_selector.
	 */
	node_selector?: PolicyNodeSelector | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyPodSelector {
	/**
	 * Namespace of the pods.
	 */
	namespace: string;
	/**
	 * Labels that a pod must have.
	 */
	match_labels?: PolicyLabels | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyLabels {
	[k: string]: string;
}
export interface PolicyNodeSelector {
	/**
	 * Labels that a node must have.
	 */
	match_labels?: PolicyLabels | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyRule {
	/**
	 * Rule name, shown in events and explain. It should be unique within the group.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the rule matches nothing, like an expired one.
	 */
	enabled?: boolean | null;
	/**
	 * Rules with lower values are evaluated first.
	 */
	priority?: number | null;
	/**
	 * Action for matching traffic.
	 */
	action: PolicyAction;
	/**
	 * In an enforcing group, a deny in audit mode only reports, and the other rules decide.
	 */
	mode?: "audit" | "enforce" | null;
	/**
	 * With true, a deny in audit mode allows what it matches, although its group enforces.
	 */
	allow_in_audit?: boolean | null;
	/**
	 * With true, an allow by hostname also matches a TLS connection to port 443 without a server name. Such a connection reaches every site at the address.
	 */
	allow_without_sni?: boolean | null;
	/**
	 * With true, the wildcards and feeds of an allow rule also open private addresses.
	 */
	allow_private_answers?: boolean | null;
	/**
	 * Applies to rules with dns_hostname and other selectors. With strict, the selectors match only addresses that the rule's hostnames resolved to. With loose, they match any address.
	 */
	match_dns_binding?: "strict" | "loose" | null;
	/**
	 * Time from which the rule matches nothing.
	 */
	expires?: string | null;
	/**
	 * Selectors that traffic must match. {} matches everything.
	 */
	match: PolicyMatch;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * lists are OR, keys are AND
 */
export interface PolicyMatch {
	/**
	 * With true, the rule matches only traffic to internal networks, which no other rule matches.
	 */
	internal?: boolean | null;
	/**
	 * With true, an internal rule also allows replies whose request took another router.
	 */
	asymmetric?: boolean | null;
	/**
	 * Destination networks. The destination must be in this list, in dst_ips or in dst_sets.
	 */
	dst_cidrs?: PolicyPrefixes;
	/**
	 * Destination addresses. The destination must be in this list, in dst_cidrs or in dst_sets.
	 */
	dst_ips?: PolicyAddresses;
	/**
	 * Sets of destination addresses and hostnames. Together with hosts, only their addresses count.
	 */
	dst_sets?: PolicySetIds;
	/**
	 * Hostnames (FQDNs) and wildcards, such as api.example.com, '*.example.com' or .example.com, and presets such as '@pypi'.
	 */
	hosts?: [string, ...string[]];
	/**
	 * Older form of hosts.
	 */
	dns_hostname?: string | null;
	/**
	 * IP protocol, or a list such as tcp, udp]. ESP and GRE pass only by a rule that names them. Without types and codes, a deny of icmp matches all types. An allow matches types 0, 3 and 11 with codes 0 and 4, which excludes ping. icmpv6 matches all types, and so does icmp in a list with other protocols.
	 */
	proto?: string | number | [string | number, ...(string | number)[]] | null;
	/**
	 * TCP or UDP source ports.
	 */
	src_ports?: PolicyPorts;
	/**
	 * TCP or UDP destination ports, such as 443 or the quoted range '8000-8099'.
	 */
	dst_ports?: PolicyPorts;
	/**
	 * Sets of ports that extend src_ports.
	 */
	src_port_sets?: PolicySetIds;
	/**
	 * Sets of ports that extend dst_ports.
	 */
	dst_port_sets?: PolicySetIds;
	/**
	 * ICMP types. Ping is 8, or 128 with proto: icmpv6. With proto: any, these are IPv4 types. ICMP errors about an allowed flow need no rule.
	 */
	icmp_types?: PolicyOctets;
	/**
	 * ICMP codes. Ping uses 0.
	 */
	icmp_codes?: PolicyOctets;
	/**
	 * Properties of a TLS connection or its HTTP requests. Such a rule matches only TCP.
	 */
	tls?: PolicyTls | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyTls {
	/**
	 * metadata matches on the handshake. intercept matches on decrypted traffic and accepts only the http selector.
	 */
	mode?: "metadata" | "intercept" | null;
	/**
	 * Server name (SNI) that the client sends. A client can send any name to any address, so an allow rule also needs hosts or a destination.
	 */
	sni?: PolicyTlsName | null;
	/**
	 * Subject of the server certificate.
	 */
	server_dn?: string | null;
	/**
	 * A subject alternative name of the server certificate.
	 */
	server_san?: PolicyTlsName | null;
	/**
	 * Common name of the server certificate.
	 */
	server_cn?: PolicyTlsName | null;
	/**
	 * SHA-256 fingerprints of accepted server certificates.
	 */
	fingerprint_sha256?: string[];
	/**
	 * CAs that may sign the server certificate.
	 */
	trust_anchors_pem?: string[];
	/**
	 * What a rule about the certificate does when TLS 1.3 hides it.
	 */
	tls13_uninspectable?: "allow" | "deny" | "probe" | null;
	/**
	 * HTTP request and response selectors. Requires mode: intercept.
	 */
	http?: PolicyHttp | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyNameMatch {
	/**
	 * The name must be in this list.
	 */
	exact?: PolicyTexts;
	/**
	 * The name must match this pattern, in addition to exact.
	 */
	regex?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttp {
	/**
	 * Request selectors. All that are set must match.
	 */
	request?: PolicyHttpRequest | null;
	/**
	 * Response selectors.
	 */
	response?: PolicyHttpResponse | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttpRequest {
	/**
	 * Host of the request.
	 */
	host?: PolicyHttpHost | null;
	/**
	 * HTTP methods, such as GET or POST.
	 */
	methods?: PolicyNames;
	/**
	 * Path of the request.
	 */
	path?: PolicyHttpPath | null;
	/**
	 * Query parameters.
	 */
	query?: PolicyHttpQuery | null;
	/**
	 * Request headers.
	 */
	headers?: PolicyHttpHeaders | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttpHost {
	/**
	 * Matches a host in this list.
	 */
	exact?: PolicyTexts;
	/**
	 * Matches a host by pattern, as an alternative to exact.
	 */
	regex?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttpPath {
	/**
	 * Matches a path in this list.
	 */
	exact?: PolicyTexts;
	/**
	 * Matches a path by prefix, as an alternative to exact and regex.
	 */
	prefix?: PolicyTexts;
	/**
	 * Matches a path by pattern, as an alternative to exact and prefix.
	 */
	regex?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttpQuery {
	/**
	 * Parameters that must all be present.
	 */
	keys_present?: PolicyNames;
	/**
	 * Each parameter must have one of the listed values.
	 */
	key_values_exact?: PolicyValues | null;
	/**
	 * Each parameter must match its pattern.
	 */
	key_values_regex?: PolicyRegexes | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyValues {
	[k: string]: [string, ...string[]];
}
export interface PolicyRegexes {
	[k: string]: string;
}
export interface PolicyHttpHeaders {
	/**
	 * Headers that must all be present.
	 */
	require_present?: PolicyNames;
	/**
	 * Headers that must all be absent.
	 */
	require_absent?: PolicyNames;
	/**
	 * In an allow rule, the same as require_absent. A deny rule cannot have it.
	 */
	deny_present?: PolicyNames;
	/**
	 * Each header must have one of the listed values.
	 */
	exact?: PolicyValues | null;
	/**
	 * Each header must match its pattern.
	 */
	regex?: PolicyRegexes | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyHttpResponse {
	/**
	 * Response headers.
	 */
	headers?: PolicyHttpHeaders | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * needs from or from_sets; an allow rule also needs proto, and forward_to or to
 */
export interface PolicyInboundRule {
	/**
	 * Unique rule name. Events and explain show it with the group inbound.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the rule matches nothing.
	 */
	enabled?: boolean | null;
	/**
	 * A deny rule closes what later rules would open. Without proto, ports or to, it matches all of them.
	 */
	action?: "allow" | "deny" | null;
	/**
	 * Sources of the connection. The entry any matches every address.
	 */
	from?: string[];
	/**
	 * Sets that extend from. They can have feeds, but no hostnames.
	 */
	from_sets?: PolicySetIds;
	/**
	 * IP protocol. icmp and icmpv6 match only ping, and cannot have forward_to.
	 */
	proto?: string | number | [string | number, ...(string | number)[]] | null;
	/**
	 * Ports that the client connects to.
	 */
	ports?: PolicyPorts;
	/**
	 * Addresses that the client connects to.
	 */
	to?: PolicyPrefixes;
	/**
	 * Inside host of a port forward. With a port, ports must be one port or one range, which then starts at this port.
	 */
	forward_to?: string | null;
	/**
	 * Time from which the rule matches nothing.
	 */
	expires?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * puts a stored secret into a request header
 */
export interface PolicyInjectionRule {
	/**
	 * Unique rule name, shown by explain and in refusals.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the rule replaces nothing.
	 */
	enabled?: boolean | null;
	/**
	 * Name of a secret that was stored with neuwerkctl secret set --host.
	 */
	secret: string;
	/**
	 * Text that clients send instead of the secret: 8 to 256 letters, digits, dots, hyphens and underscores.
	 */
	placeholder: string;
	/**
	 * Up to 32 hostnames and wildcards that get the secret. The secret must be stored for them too.
	 */
	hosts: [string, ...string[]];
	/**
	 * Source groups whose clients may use the secret. An intercept rule of one of them must cover the connection.
	 */
	groups: [string, ...string[]];
	/**
	 * Request headers in which the placeholder is replaced.
	 *
	 * @maxItems 32
	 */
	headers?: [string, ...string[]];
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
/**
 * a test packet and its expected result
 */
export interface PolicyTest {
	/**
	 * Name shown in the test result.
	 */
	name?: string | null;
	/**
	 * Source address.
	 */
	from: string;
	/**
	 * Destination. With a hostname, the client resolves it and then connects. With a URL, it also sends that request.
	 */
	to: string;
	/**
	 * Address that the hostname in to resolves to. Set it if address rules matter.
	 */
	address?: string | null;
	/**
	 * HTTP method, if to is a URL.
	 */
	method?: string | null;
	/**
	 * Request headers by name, if to is a URL.
	 */
	headers?: PolicyLabels | null;
	/**
	 * IP protocol.
	 */
	proto?: string | number | null;
	/**
	 * Source port.
	 */
	sport?: number | string | null;
	/**
	 * Destination port.
	 */
	dport?: number | string | null;
	/**
	 * ICMP type.
	 */
	icmp_type?: number | string | null;
	/**
	 * ICMP code.
	 */
	icmp_code?: number | string | null;
	/**
	 * Expected result. deny also accepts a reject.
	 */
	expect: PolicyAction;
	/**
	 * With true, the inbound rules decide. They also decide if the source is neither internal nor in a group.
	 */
	inbound?: boolean | null;
	/**
	 * Target that a port forward must choose. It implies inbound: true.
	 */
	forward_to?: string | null;
	/**
	 * Rule that must decide the result.
	 */
	rule?: string | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface Nat {
	mode: string;
	mapping?: "endpoint_dependent" | "endpoint_independent";
	/**
	 * the range of external ports
	 */
	ports?: string;
	/**
	 * the heaviest sources and groups, and the throttled sources
	 */
	admission?: {
		[k: string]: unknown;
	} | null;
	pools: {
		external_address: string;
		flows: number;
		/**
		 * of dataplane.nat.groups
		 */
		groups?: string[];
		/**
		 * flows towards one address, port and protocol that fit
		 */
		ports_per_remote: number;
	}[];
}
export interface NodeDrain {
	drained: boolean;
	reasons: ("operator" | "control_plane" | "stop")[];
	/**
	 * the node is drained, the delay has passed and no flow is open
	 */
	finished: boolean;
	/**
	 * the rest of balancer.drain_delay_secs
	 */
	delay_left_secs: number;
	/**
	 * null if the node is not drained or its poller or proxy does not answer
	 */
	open_flows: number | null;
	/**
	 * counting has stopped at open_flows
	 */
	open_flows_capped: boolean;
	warnings: string[];
}
export interface NodeStatus {
	version: string;
	pid: number;
	generation: number;
	policy_source: string;
	ready: boolean;
	checks: {
		/**
		 * present if the check passes with a warning
		 */
		warning?: boolean;
		name: string;
		ok: boolean;
		detail: string;
	}[];
	ports: {
		interface: string;
		side: string;
		mtu: number;
	}[];
	snat: string;
	dataplane: {
		/**
		 * as in GET /api/v1/nat
		 */
		admission: {
			[k: string]: unknown;
		} | null;
		pid: number;
		active_flows: number;
		adopted_flows: number;
		ring_drops: number;
		events_lost: number;
		unresolved_next_hops: number;
		ports: string[];
		snat_pools: {
			external_address: string;
			flows: number;
			ports_per_remote: number;
		}[];
		allowed_names: number;
		denied_names: number;
	} | null;
	revision: number;
	enforced_revision: number;
	mode: string;
	mode_reason: string;
}
export interface OwnNode {
	name: string;
	interfaces: {
		name: string;
		side: string;
		fault: string;
		mtu: number;
		addresses: string[];
		networks: string[];
		gateways: string[];
	}[];
}
export interface PacketExplanation {
	/**
	 * of the first packet; no_address if an allowed name has no address
	 */
	verdict: string;
	why: string;
	allowed: boolean;
	generation: number;
	revision: number;
	group: string;
	rule: string;
	mode: string;
	audit: string;
	/**
	 * if this is true and allowed is false, why names what else drops the packet
	 */
	policy_allows: boolean;
	/**
	 * present if the client gets a TCP reset or an ICMP error
	 */
	rejected?: boolean;
	/**
	 * the inside address and port that a port forward chooses
	 */
	forward_to?: string;
	/**
	 * present for a hostname
	 */
	dns?: {
		response: string;
		why: string;
		/**
		 * the one that was evaluated; empty without any
		 */
		address: string;
		/**
		 * present if the rules allow the packets, but no rule makes the name resolve
		 */
		only_cause?: boolean;
	};
	/**
	 * present if a TLS or HTTP rule applies
	 */
	inspection?: {
		intercepted: boolean;
		needs_certificate: boolean;
		needs_response: boolean;
		reason: string;
		/**
		 * the ids of the injection rules that apply
		 */
		injections?: string[];
	};
	/**
	 * the temporary block that drops the packet
	 */
	block?: {
		network: string;
		since: string;
		until: string;
		by: string;
		reason: string;
	};
	/**
	 * the entries by which the packet is in a set of that group or rule
	 */
	sets?: SetMatch[];
	/**
	 * the rule that would decide if it had not expired
	 */
	expired_rule?: {
		group: string;
		rule: string;
		action: "allow" | "deny";
		expired_at: string;
	};
	grants: DnsGrant[];
	hint?: string;
	expired_grants?: DnsGrant[];
	ingress: string;
	egress: string;
	gateway: string;
	/**
	 * the source address after SNAT; empty if it is not translated
	 */
	external_address: string;
}
export interface SetMatch {
	/**
	 * empty for a threat feed or a Kubernetes source
	 */
	set: string;
	side: "source" | "destination";
	entry: string;
	origin: string;
	expires: string | null;
}
export interface PacketOutcome {
	allowed: boolean;
	verdict: string;
	group: string;
	rule: string;
	match: {
		[k: string]: unknown;
	} | null;
	rejected?: boolean;
	forward_to?: string;
}
export interface PerformanceMode {
	enabled: boolean;
	/**
	 * null until it is set
	 */
	source: "local" | "cluster" | null;
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface PerformanceModeUpdate {
	enabled: boolean;
}
export interface Policy {
	/**
	 * Version of the policy language. A document that has this key never keeps the meanings of version 1. It is not stored.
	 */
	language?: number | null;
	/**
	 * Action for traffic that no group decides. If omitted, the default is written into the stored policy.
	 */
	default_policy?: PolicyAction | null;
	/**
	 * Default match_dns_binding for all rules.
	 */
	match_dns_binding?: "strict" | "loose" | null;
	/**
	 * Order in which the DNS proxy evaluates a query.
	 */
	dns_order?: "packet" | "first_group" | null;
	/**
	 * Named sets that groups and rules refer to. An API client that omits this key inherits the current sets.
	 */
	sets?: PolicySet[];
	/**
	 * Groups of clients, each with its own rules.
	 */
	source_groups?: PolicyGroup[];
	/**
	 * Port forwards and other rules for connections from outside. An API client that omits this key inherits the current rules.
	 */
	inbound?: PolicyInboundRule[];
	/**
	 * Up to 256 rules that put stored secrets into request headers. An API client that omits this key inherits the current rules.
	 */
	inject?: PolicyInjectionRule[];
	/**
	 * Up to 10,000 test packets with expected results. A write is rejected if a test that it contains fails. An API client that omits this key inherits the current tests, which only warn.
	 *
	 * @maxItems 10000
	 */
	tests?: PolicyTest[];
	/**
	 * Removed. Set mode on a group or rule.
	 * @deprecated
	 */
	mode?: null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyGroup {
	/**
	 * Unique group name, shown in events, metrics and explain. Avoid internal, inbound, default and dns-intercept, which Neuwerk uses itself.
	 */
	id: string;
	/**
	 * Free text without an effect on traffic.
	 */
	description?: string | null;
	/**
	 * With false, the group has no clients.
	 */
	enabled?: boolean | null;
	/**
	 * Groups with lower values are evaluated first. Ties follow document order.
	 */
	priority?: number | null;
	/**
	 * Mode of the group's rules and its default_action. In audit mode, a deny is reported and the traffic passes.
	 */
	mode: "audit" | "enforce";
	/**
	 * Clients in the group. A client must be in one of the lists. At least one list needs an entry.
	 */
	sources: PolicySources;
	/**
	 * Rules of the group. The first matching rule decides.
	 */
	rules?: PolicyRule[];
	/**
	 * Action when no rule of the group matches.
	 */
	default_action?: PolicyAction | null;
	/**
	 * With deny, the entries of all threat feeds are denied before the first rule of the group.
	 */
	threat_action?: "alert" | "deny" | null;
	/**
	 * With true, hosts also applies to clients that resolve names elsewhere.
	 */
	any_resolver?: boolean | null;
	/**
	 * notes: kept, and without effect
	 */
	[k: `x-${string}`]: unknown;
}
export interface PolicyConflict {
	what: string;
	/**
	 * YAML; empty for a deletion
	 */
	mine: string;
	theirs: string;
}
export interface PolicyDiagnostic {
	severity: "error" | "warning";
	message: string;
	path: string | null;
	line: number | null;
	column: number | null;
	/**
	 * alternatives; a document above 1 MiB gets none
	 */
	fixes?: PolicyFix[];
}
export interface PolicyFix {
	label: string;
	/**
	 * if false, no verdict changes
	 */
	changes_traffic: boolean;
	/**
	 * the other items of a list keep their order of evaluation
	 */
	edits: PolicyEdit[];
}
export interface PolicyEdit {
	op: "set" | "remove" | "move";
	path: string;
	/**
	 * of set
	 */
	value?: string | string[] | boolean;
	/**
	 * of move: the path of the item that is then evaluated next
	 */
	before?: string;
}
export interface PolicyDifference {
	/**
	 * no packet is treated differently
	 */
	equivalent: boolean;
	/**
	 * false: there may be more examples
	 */
	complete: boolean;
	default_policy_changed: boolean;
	groups: {
		[k: string]: unknown;
	};
	rules: {
		[k: string]: unknown;
	};
	/**
	 * what changed inside rules and groups; null: not there
	 */
	fields: FieldChange[];
	access: AccessChanges;
	/**
	 * what the new policy needs and this node lacks: a CA, a secret, or entries of a feed
	 */
	warnings: string[];
	/**
	 * present if one document is compared while a revision awaits confirmation
	 */
	confirm?: UnconfirmedRevision;
	/**
	 * pairs of rules, before and now, between which packets begin to pass; 1000 with closes at most
	 */
	opens: number;
	/**
	 * the same for packets that cease to pass
	 */
	closes: number;
	/**
	 * the old policy allows some packets, and the new one allows none
	 */
	closes_everything: boolean;
	/**
	 * the open flows of this node; null if they are unknown, or if the caller may not read data about clients
	 */
	flows: {
		active: number;
		/**
		 * the flows that were evaluated: at most 100000, for at most one second
		 */
		judged: number;
		/**
		 * the evaluated flows that would end
		 */
		ending: number;
	} | null;
	/**
	 * up to 20 of the flows that would end
	 */
	ending_flows: ExamplePacket[];
	/**
	 * from and to may also differ only in rejected or forward_to
	 */
	examples: {
		packet: ExamplePacket;
		to: PacketOutcome;
		from: PacketOutcome;
	}[];
}
export interface UnconfirmedRevision {
	revision: number;
	previous_revision: number;
	deadline: string;
}
export interface PolicyLint {
	valid: boolean;
	total: number;
	diagnostics: PolicyDiagnostic[];
}
export interface PolicyMerge {
	/**
	 * the merged policy as YAML
	 */
	document: string;
	/**
	 * of the current policy, unless theirs was sent
	 */
	revision: number | null;
	/**
	 * the lines of both sides, if they are not the merged policy; document then has no comments
	 */
	merged_lines: string | null;
	conflicts: PolicyConflict[];
	reopened: {
		closed_by: "mine" | "theirs";
		sentence: string;
	}[];
	/**
	 * if false, more traffic may be open again
	 */
	complete: boolean;
}
/**
 * only suggestions have the optional fields
 */
export interface PolicyProposal {
	revision: number;
	document: string;
	tests: string[];
	rules: SuggestedRule[];
	notes: string[];
	skipped_total: number;
	skipped: {
		group: string;
		destination: string;
		count: number;
		reason: string;
	}[];
	unused?: RuleUsage[];
	unused_total?: number;
	since?: number;
	partial?: boolean;
	node_errors?: NodeError[];
}
export interface SuggestedRule {
	group: string;
	id: string;
	before: string | null;
	yaml: string;
	line: number;
	count: number;
	clients: string[];
	last_seen: number;
}
export interface RuleUsage {
	group: string;
	rule: string;
	action: string;
	mode: string;
	match: {
		[k: string]: unknown;
	};
	line: number | null;
	hits: number;
	last_used: number | null;
	description: string;
	enabled: boolean;
	counted_since: number | null;
	expires: string | null;
}
export interface PolicyReplay {
	/**
	 * the result in words
	 */
	sentences: string[];
	since: string;
	/**
	 * read so far
	 */
	records: number;
	would_deny: ReplayTotals;
	would_allow: ReplayTotals;
	/**
	 * the 250 most frequent of each effect
	 */
	items: ReplayedTraffic[];
	items_complete: boolean;
	/**
	 * the replay saw only a part of the period
	 */
	partial: boolean;
	/**
	 * what it did not see, in words
	 */
	gaps: string[];
	/**
	 * send it as ?resume= to the same node, without a body, for the next step
	 */
	next: string | null;
}
export interface ReplayTotals {
	clients: number;
	connections: number;
	queries: number;
	requests: number;
}
export interface ReplayedTraffic {
	effect: "deny" | "allow";
	client: string;
	kind: "connection" | "dns" | "request";
	direction: string;
	/**
	 * a hostname or an address; the outside host of an inbound connection
	 */
	destination: string;
	protocol: string;
	port: number;
	/**
	 * what decides in the draft
	 */
	rule: string;
	count: number;
	last: string;
}
export interface PolicyRevision {
	revision: number;
	time: string;
	author: string;
	message: string;
	source: string;
	name: string | null;
	mode: string;
	/**
	 * absent in the list of revisions
	 */
	document?: {
		[k: string]: unknown;
	};
}
/**
 * present if this node follows policy.url
 */
export interface PolicySource {
	/**
	 * without its query
	 */
	url: string;
	/**
	 * why the document is not applied
	 */
	error: string | null;
	last_success: string | null;
	/**
	 * an edit has replaced the document
	 */
	edited: boolean;
}
export interface PolicyStatus {
	revision: number;
	generation: number;
	enforced_revision: number;
	enforced_since: string | null;
	pending: {
		[k: string]: unknown;
	} | null;
	/**
	 * nodes that lack this confirmation
	 */
	unreached?: string[];
	confirm: UnconfirmedRevision | null;
	source?: PolicySource;
	last_error: string | null;
}
export interface PolicyTelemetry {
	items: {
		source_group_id: string;
		current_24h_hits: number;
		previous_24h_hits: number;
	}[];
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
}
export interface PolicyTestRun {
	passed: boolean;
	tests: {
		name: string;
		passed: boolean;
		detail: string;
		allowed: boolean;
		verdict: string;
		group: string;
		rule: string;
		rejected?: boolean;
		forward_to?: string;
	}[];
}
export interface Preset {
	/**
	 * without @
	 */
	name: string;
	description: string;
	hosts: string[];
	/**
	 * the TCP ports that the clients use by default
	 */
	ports: number[];
	/**
	 * URLs of the documents that name the hosts
	 */
	sources: string[];
	note: string;
	/**
	 * the name of a newer preset with other hosts
	 */
	replaced_by: string | null;
	/**
	 * names the hosts that the newer preset adds and drops
	 */
	replacement_notice: string | null;
	/**
	 * up to 100 rules of the current policy that list all of the hosts
	 */
	used_by: {
		group: string;
		rule: string;
	}[];
	used_by_total: number;
}
export interface PresetList {
	revision: number;
	items: Preset[];
}
export interface Readiness {
	ready: boolean;
	checks: {
		name: string;
		ok: boolean;
		detail: string | null;
	}[];
}
export interface RulePage {
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	revision: number;
	total: number;
	notes: string[];
	items: RuleUsage[];
}
export interface ServiceAccount {
	id: string;
	name: string;
	description: string | null;
	created_at: string;
	created_by: string;
	role: "monitor" | "readonly" | "admin";
	status: "active" | "disabled";
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface ServiceAccountFields {
	name: string;
	description?: string | null;
	role: "monitor" | "readonly" | "admin";
}
export interface ServiceAccountTokenFields {
	name?: string | null;
	/**
	 * 90, 30s, 15m, 12h or 7d; 90d without it
	 */
	ttl?: string | null;
	eternal?: boolean | null;
	role?: "monitor" | "readonly" | "admin" | null;
}
export interface Session {
	id: string;
	sub: string;
	name: string;
	role: "monitor" | "readonly" | "admin";
	method: string;
	peer: string;
	started: number;
	expires: number;
}
export interface SigningKey {
	kid: string;
	/**
	 * 32 bytes in base64
	 */
	public_key: string;
	created_at: string;
	active: boolean;
	/**
	 * new tokens are signed with it
	 */
	signing: boolean;
}
export interface SsoChoice {
	id: string;
	name: string;
	kind: "google" | "github" | "generic-oidc";
	redirect_uri: string;
}
export interface SsoProvider {
	id: string;
	created_at: string;
	updated_at: string;
	kind: "google" | "github" | "generic-oidc";
	client_secret_configured: boolean;
	name: string;
	enabled: boolean;
	display_order: number;
	issuer_url: string | null;
	authorization_url: string | null;
	token_url: string | null;
	userinfo_url: string | null;
	client_id: string;
	pkce_required: boolean;
	subject_claim: string;
	email_claim: string | null;
	groups_claim: string | null;
	default_role: "admin" | "readonly";
	session_ttl_secs: number;
	token_endpoint_auth_method: "auto" | "client_secret_basic" | "client_secret_post";
	trust_unverified_email: boolean;
	logout_at_provider: boolean;
	/**
	 * unless it is true, the default role readonly gives only monitor
	 */
	default_role_reads_clients: boolean | null;
	require_role_mapping: boolean | null;
	ca_cert_pem: string | null;
	scopes: string[];
	admin_subjects: string[];
	admin_groups: string[];
	admin_email_domains: string[];
	readonly_subjects: string[];
	readonly_groups: string[];
	cluster_view_groups: string[];
	readonly_email_domains: string[];
	allowed_email_domains: string[];
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface SsoProviderCreate {
	name: string;
	enabled?: boolean | null;
	display_order?: number | null;
	issuer_url?: string | null;
	authorization_url?: string | null;
	token_url?: string | null;
	userinfo_url?: string | null;
	client_id: string;
	pkce_required?: boolean | null;
	subject_claim?: string | null;
	email_claim?: string | null;
	groups_claim?: string | null;
	default_role?: "admin" | "readonly" | null;
	session_ttl_secs?: number | null;
	token_endpoint_auth_method?: "auto" | "client_secret_basic" | "client_secret_post" | null;
	trust_unverified_email?: boolean | null;
	logout_at_provider?: boolean | null;
	/**
	 * unless it is true, the default role readonly gives only monitor
	 */
	default_role_reads_clients?: boolean | null;
	require_role_mapping?: boolean | null;
	ca_cert_pem?: string | null;
	scopes?: string[] | null;
	admin_subjects?: string[] | null;
	admin_groups?: string[] | null;
	admin_email_domains?: string[] | null;
	readonly_subjects?: string[] | null;
	readonly_groups?: string[] | null;
	cluster_view_groups?: string[] | null;
	readonly_email_domains?: string[] | null;
	allowed_email_domains?: string[] | null;
	kind: "google" | "github" | "generic-oidc";
	client_secret: string;
}
export interface SsoProviderTest {
	ok: boolean;
	details: string;
}
export interface SsoProviderUpdate {
	name?: string | null;
	enabled?: boolean | null;
	display_order?: number | null;
	issuer_url?: string | null;
	authorization_url?: string | null;
	token_url?: string | null;
	userinfo_url?: string | null;
	client_id?: string | null;
	pkce_required?: boolean | null;
	subject_claim?: string | null;
	email_claim?: string | null;
	groups_claim?: string | null;
	default_role?: "admin" | "readonly" | null;
	session_ttl_secs?: number | null;
	token_endpoint_auth_method?: "auto" | "client_secret_basic" | "client_secret_post" | null;
	trust_unverified_email?: boolean | null;
	logout_at_provider?: boolean | null;
	/**
	 * unless it is true, the default role readonly gives only monitor
	 */
	default_role_reads_clients?: boolean | null;
	require_role_mapping?: boolean | null;
	ca_cert_pem?: string | null;
	scopes?: string[] | null;
	admin_subjects?: string[] | null;
	admin_groups?: string[] | null;
	admin_email_domains?: string[] | null;
	readonly_subjects?: string[] | null;
	readonly_groups?: string[] | null;
	cluster_view_groups?: string[] | null;
	readonly_email_domains?: string[] | null;
	allowed_email_domains?: string[] | null;
	/**
	 * blank keeps the old one
	 */
	client_secret?: string | null;
}
export interface StartedCapture {
	id: string;
	duration: number;
	size: number;
}
export interface Stats {
	dataplane: {
		active_flows: number;
		active_nat_entries: number;
		nat_port_utilization: number;
		packets: StatsByDecision;
		bytes: StatsByDecision;
		flows_opened: number;
		flows_closed: number;
		ipv4_fragments_dropped: number;
		ipv4_ttl_exceeded: number;
	};
	dns: {
		queries_allow: number;
		queries_deny: number;
		nxdomain_policy: number;
		nxdomain_upstream: number;
	};
	tls: {
		allow: number;
		deny: number;
	};
	dhcp: {
		lease_active: boolean;
		lease_expiry_epoch: number;
	};
	cluster: {
		is_leader: boolean;
		current_term: number;
		last_log_index: number;
		last_applied: number;
		node_count: number;
		follower_count: number;
		followers_caught_up: number;
		nodes: {
			[k: string]: unknown;
		}[];
	};
}
export interface StatsByDecision {
	allow: number;
	deny: number;
	pending_tls: number;
}
export interface Talker {
	address: string;
	label: string;
	bytes: number;
}
export interface ThreatFeed {
	feed: string;
	/**
	 * whether the feed was added
	 */
	enabled: boolean;
	snapshot_age_seconds?: number;
	last_refresh_started_at?: number;
	last_refresh_completed_at?: number;
	last_successful_refresh_at?: number;
	last_refresh_outcome?: "success" | "failed" | "skipped";
	indicator_counts: ThreatFeedCounts;
}
export interface ThreatFeedCounts {
	hostname: number;
	ip: number;
}
export interface ThreatFeedSettings {
	enabled: boolean;
	refresh_interval_secs: number;
}
export interface ThreatFeedStatus {
	snapshot_version: number;
	snapshot_generated_at?: number;
	last_refresh_started_at?: number;
	last_refresh_completed_at?: number;
	last_successful_refresh_at?: number;
	last_refresh_outcome?: "success" | "failed" | "skipped";
	feeds: ThreatFeed[];
	disabled: boolean;
}
export interface ThreatFinding {
	indicator: string;
	indicator_type: "hostname" | "ip";
	observation_layer: "dns" | "tls" | "l4";
	match_source: "stream" | "backfill";
	source_group: string;
	severity: "low" | "medium" | "high" | "critical";
	first_seen: number;
	last_seen: number;
	count: number;
	alertable: boolean;
	confidence?: number;
	feed_hits: {
		feed: string;
		severity: string;
		entry?: string;
		confidence?: number;
		tags: string[];
	}[];
	sample_node_ids?: string[];
	sample_src_ips?: string[];
	sample_workloads?: string[];
	audit_links?: string[];
	enrichment_status?: string;
	/**
	 * only for backfill: audit mode let the traffic pass
	 */
	audited?: boolean;
	/**
	 * only for backfill: a connection passed, and not only a DNS query
	 */
	reached?: boolean;
}
export interface ThreatFindings {
	items: ThreatFinding[];
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	disabled: boolean;
}
export interface ThreatIntelSettings {
	enabled: boolean;
	alert_threshold: "low" | "medium" | "high" | "critical";
	baseline_feeds: {
		threatfox: ThreatFeedSettings;
		urlhaus: ThreatFeedSettings;
		spamhaus_drop: ThreatFeedSettings;
	};
	remote_enrichment: {
		enabled: boolean;
	};
	/**
	 * null until it is set
	 */
	source: "local" | "cluster" | null;
	/**
	 * with etags=true
	 */
	etag?: string;
}
export interface ThreatIntelSettingsUpdate {
	enabled?: boolean | null;
	alert_threshold?: "low" | "medium" | "high" | "critical" | null;
}
export interface ThreatSilence {
	id: string;
	kind: "exact" | "hostname_regex";
	indicator_type: "hostname" | "ip" | null;
	value: string;
	reason: string | null;
	/**
	 * Unix seconds
	 */
	created_at: number;
	created_by: string;
}
export interface ThreatSilenceCreate {
	kind: "exact" | "hostname_regex";
	/**
	 * required for exact
	 */
	indicator_type?: "hostname" | "ip" | null;
	value: string;
	reason?: string | null;
}
export interface ThreatSilences {
	items: ThreatSilence[];
}
export interface TokenLogin {
	/**
	 * a JWT; one leading Bearer is taken off
	 */
	token: string;
}
export interface TrafficHistory {
	partial: boolean;
	node_errors: NodeError[];
	nodes_queried: number;
	nodes_responded: number;
	step_s: number;
	items: TrafficStep[];
}
export interface TrafficStep {
	time: number;
	allowed: number;
	denied: number;
	dropped: number;
	allowed_bytes: number;
	new_flows: number;
	denied_queries: number;
	verdicts: {
		[k: string]: number;
	};
}
export interface Voters {
	/**
	 * Items: node id, decimal
	 */
	voters: string[];
}
export interface VotersReplace {
	/**
	 * Items: node id, decimal
	 */
	ids: string[];
	/**
	 * @default false
	 */
	force?: boolean | null;
}
