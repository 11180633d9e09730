using System.Runtime.InteropServices;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes replies to clients: a format version, then the fields.</summary>
/// <remarks>
/// A result that the server cannot encode, or that the client cannot decode because its type is not listed there, becomes a
/// <see cref="StateMachineFailed"/> with the reason: the client must still learn that its command was applied.
/// </remarks>
internal static class ReplyFormat
{
    /// <summary>The version that this library writes.</summary>
    public const byte Version = 9;

    private const byte WithPayload = 0;
    private const byte WithoutPayload = 1;

    // One byte each for the server ID, the progress state, the match index, the next index, and the presence flags of the
    // last contact and the snapshot transfer.
    private const int MinimumFollowerSize = 6;

    public static void Write(ref WireWriter writer, Applied message, PayloadCodec codec)
    {
        writer.Index(message.Index);
        writer.Index(message.Term);
        WriteResult(ref writer, message.Result, message.Encoded, codec);
    }

    public static object ReadApplied(ref WireReader reader, PayloadCodec codec)
    {
        var index = reader.Index();
        var term = reader.Index();
        return ReadResult(ref reader, codec, out var result, out var encoded) is { } reason
            ? new StateMachineFailed(index, reason, RaftOutcome.Unknown)
            : new Applied(index, term, result) { Encoded = encoded };
    }

    public static void Write(ref WireWriter writer, ReadResult message, PayloadCodec codec)
    {
        writer.Index(message.Index);
        WriteResult(ref writer, message.Result, message.Encoded, codec);
        writer.Duration(message.Staleness);
        writer.Signed(message.RevisionOffset);
        writer.Group(message.Source.Group);
    }

    public static object ReadReadResult(ref WireReader reader, PayloadCodec codec)
    {
        var index = reader.Index();
        return ReadResult(ref reader, codec, out var result, out var encoded) is { } reason
            ? new StateMachineFailed(0, reason, RaftOutcome.NotDone)
            : new ReadResult(index, result)
            {
                Encoded = encoded,
                Staleness = reader.Duration(),
                RevisionOffset = reader.Signed(),
                Source = new ChangeSource(reader.Group()),
            };
    }

    /// <summary>Returns whether a serialized response has a result that is an application's object.</summary>
    public static bool HasObjectResult(ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message)
    {
        var isApplied = manifest.SequenceEqual("r.a"u8);
        if (!isApplied && !manifest.SequenceEqual("r.r"u8))
        {
            return false;
        }

        try
        {
            var reader = WireReader.FromSpan(message);
            _ = reader.Byte();
            _ = reader.Index();
            if (isApplied)
            {
                _ = reader.Index();
            }

            return reader.Byte() == WithPayload && (PayloadFormat)reader.Byte() is PayloadFormat.Json or PayloadFormat.Hyperion;
        }
        catch (MalformedMessageException)
        {
            // Deserializing the response reports the error.
            return false;
        }
    }

    public static void Write(ref WireWriter writer, RaftStatus message)
    {
        writer.Text(message.Group);
        writer.Server(message.ServerId);
        writer.Byte((byte)message.Role);
        writer.Signed(message.Term);
        writer.Server(message.VotedFor);
        writer.Server(message.LeaderId);
        writer.OptionalText(message.LeaderAddress);
        writer.Signed(message.CommitIndex);
        writer.Signed(message.LastApplied);
        writer.Signed(message.FirstLogIndex);
        writer.Signed(message.LastLogIndex);
        writer.Signed(message.LastLogTerm);
        writer.Signed(message.DurableIndex);
        ConfigurationCodec.Write(ref writer, message.Configuration);
        writer.Signed(message.InFlight);
        writer.Duration(message.LastLeaderContact);
        var followers = message.Followers.IsDefault ? [] : message.Followers;
        writer.Index(followers.Length);
        foreach (var follower in followers)
        {
            writer.Server(follower.ServerId);
            writer.Byte((byte)follower.State);
            writer.Signed(follower.MatchIndex);
            writer.Signed(follower.NextIndex);
            writer.Duration(follower.LastContact);
            writer.Bool(follower.Transfer is not null);
            if (follower.Transfer is { } transfer)
            {
                writer.Index(transfer.Index);
                writer.Index(transfer.BytesSent);
                writer.Index(transfer.Bytes);
                writer.Duration(transfer.Elapsed);
            }

            writer.OptionalText(follower.Software);
            writer.Index(follower.UnsupportedTypeCount);
            writer.OptionalText(follower.Problem);
        }

        writer.Index(message.Snapshot.Index);
        writer.Index(message.Snapshot.Term);
        writer.Index(message.Snapshot.Size);
        writer.Bool(message.Restore is not null);
        if (message.Restore is { } restore)
        {
            writer.Index(restore.RestoreId);
            writer.Index(restore.BytesReceived);
            writer.Index(restore.Bytes);
        }

        writer.Group(message.Identity);
        writer.Journal(message.Journal);
        writer.OptionalText(message.NotServing);
        writer.OptionalText(message.Lagging);
        writer.OptionalText(message.Slow);
        HeartbeatFormat.WritePace(ref writer, message.Pace);
        writer.OptionalText(message.ClockProblem);
        writer.OptionalText(message.ReleaseConflict);
        writer.Bool(message.IsReleaseRefused);
        writer.Bool(message.IsReleaseUnchecked);
        writer.Bool(message.IsReleaseUnproven);
        writer.Bool(message.LacksState);
        WriteDataProgress(ref writer, message.DataProgress);
        writer.Hash(message.SchemaDigest);
        writer.Index(message.ConfirmedVersion);
        writer.Bool(message.NeedsRestart);
        writer.Duration(message.QueryDuration);
        writer.Bool(message.HasQueryBacklog);
        writer.Duration(message.OwnQueryWait);
        writer.Index(message.LeaderPriority);
        WriteServers(ref writer, message.UnreachablePeers);
        WriteServers(ref writer, message.UnconfirmedPeers);
        writer.OptionalText(message.Software);
        writer.Bool(message.Failure is not null);
        if (message.Failure is { } failure)
        {
            writer.Index(failure.Index);
            writer.Index(failure.Term);
            writer.Text(failure.Reason);
        }

        writer.Duration(message.CommandTimes?.Median);
        writer.Duration(message.CommandTimes?.Slowest);
        writer.Bool(message.IsQuiescent);
        writer.Bool(message.IsDiskFull);
        IntegrityFormat.Write(ref writer, message);
    }

    public static RaftStatus ReadRaftStatus(ref WireReader reader) =>
        IntegrityFormat.ReadInto(ReadWithoutIntegrity(ref reader), ref reader);

    private static RaftStatus ReadWithoutIntegrity(ref WireReader reader) => new(
        reader.Text(),
        reader.Server(),
        (RaftRole)reader.Choice((byte)RaftRole.Leader, "role"),
        reader.Signed(),
        reader.Server(),
        reader.Server(),
        reader.OptionalText(),
        reader.Signed(),
        reader.Signed(),
        reader.Signed(),
        reader.Signed(),
        reader.Signed(),
        reader.Signed(),
        ConfigurationCodec.Read(ref reader),
        reader.SignedInt(),
        reader.Duration(),
        ReadFollowers(ref reader))
    {
        Snapshot = new SnapshotStatus(reader.Index(), reader.Index(), reader.Index()),
        Restore = reader.Bool() ? new RestoreStatus(reader.Index(), reader.Index(), reader.Index()) : null,
        Identity = reader.Group(),
        Journal = reader.Journal(),
        NotServing = reader.OptionalText(),
        Lagging = reader.OptionalText(),
        Slow = reader.OptionalText(),
        Pace = HeartbeatFormat.ReadPace(ref reader),
        ClockProblem = reader.OptionalText(),
        ReleaseConflict = reader.OptionalText(),
        IsReleaseRefused = reader.Bool(),
        IsReleaseUnchecked = reader.Bool(),
        IsReleaseUnproven = reader.Bool(),
        LacksState = reader.Bool(),
        DataProgress = ReadDataProgress(ref reader),
        SchemaDigest = reader.Hash(),
        ConfirmedVersion = reader.Int(),
        NeedsRestart = reader.Bool(),
        QueryDuration = reader.Duration(),
        HasQueryBacklog = reader.Bool(),
        OwnQueryWait = reader.Duration(),
        LeaderPriority = reader.Int(),
        UnreachablePeers = ReadServers(ref reader),
        UnconfirmedPeers = ReadServers(ref reader),
        Software = reader.OptionalText(),
        Failure = reader.Bool() ? new StateMachineFailure(reader.Index(), reader.Index(), reader.Text()) : null,
        CommandTimes = (reader.Duration(), reader.Duration()) is ({ } median, { } slowest) ? new(median, slowest) : null,
        IsQuiescent = reader.Bool(),
        IsDiskFull = reader.Bool(),
    };

    private static void WriteDataProgress(ref WireWriter writer, ImmutableArray<DataProgress> all)
    {
        writer.Index(all.Length);
        foreach (var progress in all)
        {
            writer.Byte((byte)progress.Activity);
            writer.OptionalText(progress.Table);
            writer.Index(progress.Rows);
            writer.Index(progress.TotalRows);
        }
    }

    private static ImmutableArray<DataProgress> ReadDataProgress(ref WireReader reader)
    {
        var all = new DataProgress[reader.Count(minimumSize: 4)];
        for (var i = 0; i < all.Length; i++)
        {
            var activity = (DataActivity)reader.Choice((byte)DataActivity.Migration, "activity");
            all[i] = new DataProgress(activity, reader.OptionalText(), reader.Index(), reader.Index());
        }

        return [.. all];
    }

    private static void WriteServers(ref WireWriter writer, ImmutableArray<ServerId> servers)
    {
        writer.Index(servers.Length);
        foreach (var server in servers)
        {
            writer.Server(server);
        }
    }

    private static ImmutableArray<ServerId> ReadServers(ref WireReader reader)
    {
        var servers = new ServerId[reader.Count(1)];
        for (var i = 0; i < servers.Length; i++)
        {
            servers[i] = reader.Server();
        }

        return [.. servers];
    }

    private static ImmutableArray<FollowerStatus> ReadFollowers(ref WireReader reader)
    {
        var followers = new FollowerStatus[reader.Count(MinimumFollowerSize)];
        for (var i = 0; i < followers.Length; i++)
        {
            followers[i] = new FollowerStatus(
                reader.Server(),
                (ProgressState)reader.Choice((byte)ProgressState.Snapshot, "progress state"),
                reader.Signed(),
                reader.Signed(),
                reader.Duration())
            {
                Transfer = reader.Bool()
                    ? new(reader.Index(), reader.Index(), reader.Index()) { Elapsed = reader.Duration() ?? default }
                    : null,
                Software = reader.OptionalText(),
                UnsupportedTypeCount = reader.Int(),
                Problem = reader.OptionalText(),
            };
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(followers);
    }

    private static void WriteResult(ref WireWriter writer, object? result, EncodedResult? encoded, PayloadCodec codec)
    {
        EncodedPayload payload;
        try
        {
            payload = encoded?.PayloadOf(result) ?? codec.EncodeResult(result).Payload;
            codec.RequireFitsFrame(payload);
        }
        catch (PayloadException failure)
        {
            writer.Byte(WithoutPayload);
            writer.Text(failure.Message);
            return;
        }

        writer.Byte(WithPayload);
        writer.Payload(payload);
    }

    /// <summary>Reads a result. Returns the error if it could not be encoded or decoded, otherwise null.</summary>
    private static string? ReadResult(ref WireReader reader, PayloadCodec codec, out object? result, out EncodedResult? encoded)
    {
        result = null;
        encoded = null;
        if (reader.Choice(WithoutPayload, "payload marker") == WithoutPayload)
        {
            return $"the server failed to serialize the result: {reader.Text()}";
        }

        try
        {
            var payload = reader.Payload();
            result = codec.DecodeResult(payload);
            encoded = payload.IsObject ? new EncodedResult(payload, result) : null;
            return null;
        }
        catch (PayloadException failure)
        {
            return $"the result could not be deserialized locally: {failure.Message}";
        }
    }
}
