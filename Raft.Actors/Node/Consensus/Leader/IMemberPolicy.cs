using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>What the leader's membership changes, snapshot transfers and leadership transfers ask the services.</summary>
internal interface IMemberPolicy
{
    /// <summary>Returns a configuration with a higher command version, if one is due; otherwise null.</summary>
    Configuration? NextConfiguration();

    /// <summary>Returns why a server that has caught up must not vote yet; null if it may.</summary>
    string? CheckPromotion(FollowerActors follower, PendingChange change);

    /// <summary>Returns why the remaining voters cannot do without a voter's state; null if they can.</summary>
    string? CheckRemoval(ServerId removed, Configuration next);

    /// <summary>Returns whether a voter would get the snapshot that it needs, or may need, to store further entries.</summary>
    bool CanCatchUp(ServerId voter);

    /// <summary>Returns whether this leader's state may replace a follower's.</summary>
    bool MaySendSnapshot(FollowerActors follower);

    /// <summary>Returns the best successor among the other voters; none if none of them responds and serves.</summary>
    ServerId SelectSuccessor();

    /// <summary>Returns why a voter that an operator has chosen must not lead; null if it may.</summary>
    string? FindUnfitness(ServerId successor);
}
