using Raft.Actors.StateMachine.Verifying;

namespace Raft.TestKit.Checking;

/// <summary>Wraps one instance of the state machine under test, and calls it as a Raft server would.</summary>
internal sealed class MachineInstance(MachineUnderTest subject, IStateMachine machine)
{
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly int _version = subject.Version ?? (machine as IVersionedStateMachine)?.SupportedVersion ?? 0;

    /// <summary>The <see cref="Command.Version"/> of the commands applied to this instance.</summary>
    public int Version => _version;

    /// <summary>The state machine's type.</summary>
    public Type Type => machine.GetType();

    /// <summary>Applies one command at a one-based log index, and returns the formatted result.</summary>
    public string Apply(int index, object command)
    {
        var entry = ToCommand(index, command);
        try
        {
            return ValueFormatter.Format(machine.Apply(in entry));
        }
        catch (Exception exception)
        {
            throw new ThrownByMachineException("Apply", index, exception);
        }
    }

    /// <summary>Applies a batch of commands starting at a log index, and returns the formatted results.</summary>
    public string[] ApplyBatch(int index, IEnumerable<object> commands)
    {
        Command[] entries = [.. commands.Select((command, offset) => ToCommand(index + offset, command))];
        var results = new object?[entries.Length];
        try
        {
            machine.ApplyBatch(entries, results);
        }
        catch (Exception exception)
        {
            throw new ThrownByMachineException("ApplyBatch", index, exception);
        }

        return Array.ConvertAll(results, ValueFormatter.Format);
    }

    /// <summary>Captures the observable state: query results, fields and a snapshot.</summary>
    /// <param name="index">The index of the last applied command.</param>
    public StateObservation Observe(int index)
    {
        var queryResults = subject.Queries.Select(query => ($"result of {ValueFormatter.Format(query)}", Query(query)));

        // The fields of these are services and connections, and their snapshots have all their rows.
        var hasStateInFields = machine is not (TypedStateMachine or IDurableStateMachine);
        var members = hasStateInFields ? ValueFormatter.FormatFields(machine, subject.IgnoredFields) : [];
        var fields = members.Select(static field => ($"field {field.Name}", field.Text));
        return new StateObservation([.. queryResults, .. fields], TakeSnapshot(index, static () => { }));
    }

    /// <summary>Takes a snapshot and reads all of its blocks.</summary>
    /// <param name="index">The index of the last applied command.</param>
    /// <param name="between">Runs before the first block and after each block, for example to apply more commands.</param>
    public ImmutableArray<byte[]> TakeSnapshot(int index, Action between)
    {
        try
        {
            using var snapshot = machine.TakeSnapshot();
            var blocks = ImmutableArray.CreateBuilder<byte[]>();
            between();
            foreach (var block in snapshot.Blocks())
            {
                if (block.Length > IStateMachineSnapshot.MaxBlockBytes)
                {
                    throw new InvalidOperationException(
                        $"a block has {block.Length} bytes; the limit is {IStateMachineSnapshot.MaxBlockBytes}");
                }

                blocks.Add(block.ToArray());
                between();
            }

            return blocks.ToImmutable();
        }
        catch (Exception exception) when (exception is not ThrownByMachineException)
        {
            throw new ThrownByMachineException("reading its snapshot", index, exception);
        }
    }

    /// <summary>
    /// Hashes the state as a replica does. Returns null if the snapshot is not an <see cref="ICanonicalSnapshot"/>.
    /// </summary>
    /// <param name="index">The index of the last applied command.</param>
    /// <param name="beforeReading">Runs between taking the snapshot and reading it.</param>
    public CanonicalHash? Hash(int index, Action? beforeReading = null)
    {
        try
        {
            using var snapshot = machine.TakeSnapshot();
            if (snapshot is not ICanonicalSnapshot canonical)
            {
                return null;
            }

            beforeReading?.Invoke();
            return new CanonicalHash(canonical.Format, StateHasher.HashOf(canonical));
        }
        catch (Exception exception) when (exception is not ThrownByMachineException)
        {
            throw new ThrownByMachineException("reading its canonical snapshot", index, exception);
        }
    }

    /// <summary>Replaces the state with that of a snapshot.</summary>
    /// <param name="blocks">The snapshot's blocks.</param>
    /// <param name="index">The index of the last command included in the snapshot.</param>
    /// <param name="isDryRun">Whether to only validate the blocks, as a replica does before a manual restore.</param>
    /// <param name="isChecked">Whether to validate the blocks before completing, as a manual restore does.</param>
    public void Restore(ImmutableArray<byte[]> blocks, int index, bool isDryRun = false, bool isChecked = false)
    {
        try
        {
            using (var restore = machine.BeginRestore())
            {
                // The library reuses one buffer for all blocks, so overwrite it to catch a restore that retains the memory.
                var buffer = new byte[blocks.Max(static block => (int?)block.Length) ?? 0];
                foreach (var block in blocks)
                {
                    block.CopyTo(buffer, 0);
                    restore.Add(buffer.AsMemory(0, block.Length));
                    Array.Fill(buffer, (byte)0xEE);
                }

                if (isDryRun || isChecked)
                {
                    restore.Check();
                }

                if (isDryRun)
                {
                    return;
                }

                restore.Complete();
            }

            (machine as IRestoreObserver)?.OnRestored(index);
        }
        catch (Exception exception)
        {
            throw new ThrownByMachineException("restoring its snapshot", index, exception);
        }
    }

    /// <summary>Runs a query, and returns the formatted result or exception.</summary>
    public string Query(object query)
    {
        try
        {
            return ValueFormatter.Format(machine.Query(query is byte[] bytes ? new ReadOnlyMemory<byte>(bytes) : query));
        }
        catch (Exception exception)
        {
            // As in a real group, the exception is reported to the caller and has no other effect.
            return $"{exception.GetType().Name}: {exception.Message}";
        }
    }

    private Command ToCommand(int index, object command) => new(
        index,
        1,
        command switch
        {
            byte[] bytes => bytes,
            ReadOnlyMemory<byte> bytes => bytes,
            _ => ReadOnlyMemory<byte>.Empty,
        },
        command is byte[] or ReadOnlyMemory<byte> ? null : command,
        ReadOnlyMemory<byte>.Empty,
        Epoch.AddSeconds(index).ToUnixTimeMilliseconds())
    {
        Version = _version,
        LogTime = index * 1000L,
    };
}

/// <summary>The hash of a canonical snapshot. Hashes are comparable only if their formats are equal.</summary>
internal sealed record CanonicalHash(string Format, string Hash);

/// <summary>Wraps an exception that the state machine threw where it must not.</summary>
/// <param name="operation">The operation that threw.</param>
/// <param name="index">The index of the command that threw, or of the last command applied before the operation.</param>
/// <param name="cause">The state machine's exception.</param>
internal sealed class ThrownByMachineException(string operation, int index, Exception cause)
    : Exception($"{cause.GetType().Name}: {cause.Message}", cause)
{
    public string Operation => operation;

    public bool IsFromApply => operation.StartsWith("Apply", StringComparison.Ordinal);

    public int Index => index;
}
