using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Node.Services;

/// <summary>Keeps out of the log a command that the replicas could not apply, or that its sender may not send.</summary>
internal sealed class ProposalValidator(NodeState state, NodeOutput output, StateMachineProxy machine, DiskReserveGate disks)
{
    /// <summary>Checks a command by itself, and encodes it as a proposal of the current message's sender.</summary>
    public bool TryCreateProposal(
        Apply apply, bool isTimed, [NotNullWhen(true)] out Proposal? proposal, [NotNullWhen(false)] out RaftFailure? refusal)
    {
        proposal = null;
        var mustDecode = apply.Command is EncodedPayload or CapturedObject || PayloadCodec.IsLiveObject(apply.Command);
        if (mustDecode && apply.Decoded is null)
        {
            // Nothing has shown that the replicas can read it.
            refusal = new InvalidRequest($"send commands to {output.Supervisor.Path.Name}, and not to its child");
            return false;
        }

        var data = RequestSchema.RemoveFrom(machine.Profile.Codec.Encode(apply.Command));
        var size = (long)data.Length + apply.Extensions.Length;
        refusal = GetRejection(apply, data, size);
        if (refusal is not null)
        {
            return false;
        }

        proposal = new Proposal(EntryKind.Command, data, apply.Extensions, output.Sender)
        {
            Decoded = size <= DecodedCommand.MaxBytes ? apply.Decoded?.Take() : null,
            DiskReserveAccess = apply.Decoded?.Value is { } command ? disks.Classify(command, apply.Extensions) : null,
            Session = apply.Session,
            Timeout = apply.Timeout,
            IsTimed = isTimed,
            IsFromEffect = apply.IsFromEffect,
            IdempotencyKey = apply.IdempotencyKey,
            MinimumVersion = apply.MinimumVersion,
            TraceParent = Traces.FilterTraceParent(apply.TraceParent),
        };
        return true;
    }

    private RaftFailure? GetRejection(Apply apply, EncodedPayload data, long size)
    {
        var profile = machine.Profile;
        if (data.Format == PayloadFormat.Null)
        {
            return new InvalidRequest("a command must not be null");
        }

        var limit = GetSizeLimit(apply, data);
        if (size > limit)
        {
            return new TooLarge(size, limit);
        }

        if (apply.IsRestricted && profile.OperatorRule?.RequiresOperator(data.Bytes.Span) == true)
        {
            return new InvalidRequest("this command requires the role operate; see raft.tls.roles on the servers");
        }

        var error = apply.Session?.ValidationError
            ?? GetKeyRejection(apply, data)
            ?? profile.CommandFilter?.GetRejection(apply.Decoded?.Value ?? data.Bytes);
        return error is null ? null : new InvalidRequest(error);
    }

    private string? GetKeyRejection(Apply apply, EncodedPayload data) =>
        apply.IdempotencyKey is null || (machine.Profile.HasTransactions && data.IsObject)
            ? apply.IdempotencyKeyError
            : "only the commands of a TypedStateMachine<TState> can have an idempotency key; put an ID into the command instead";

    /// <summary>An operator must be able to write back whatever a transaction has stored. Only its writes are logged.</summary>
    private long GetSizeLimit(Apply apply, EncodedPayload data)
    {
        var limits = state.Settings.Admission;
        return machine.Profile.HasTransactions && data.Format == PayloadFormat.Bytes && !apply.IsRestricted
            ? Math.Clamp(2L * state.Settings.Transactions.MaxBytes, limits.MaxCommandBytes, limits.MaxBytesInFlight)
            : limits.MaxCommandBytes;
    }
}
