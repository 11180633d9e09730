using System.Security.Cryptography;
using Raft.Actors.StateMachine;

namespace Raft.TestKit.Checking;

/// <summary>One instance of the state machine, called as a server of a group calls it.</summary>
internal sealed class Instance(Subject subject, IStateMachine machine)
{
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly int _version = subject.Version ?? (machine as IVersionedStateMachine)?.SupportedVersion ?? 0;

    /// <summary>The <see cref="Command.Version"/> of its commands.</summary>
    public int Version => _version;

    /// <summary>The state machine's type.</summary>
    public Type Type => machine.GetType();

    /// <summary>Applies one command.</summary>
    /// <param name="index">Its place, from 1 on.</param>
    /// <param name="command">The command.</param>
    /// <returns>The answer as text.</returns>
    public string Apply(int index, object command)
    {
        var entry = ToCommand(index, command);
        try
        {
            return ValueText.Of(machine.Apply(in entry));
        }
        catch (Exception thrown)
        {
            throw new ThrownByMachineException("Apply", index, thrown);
        }
    }

    /// <summary>Applies several commands at once.</summary>
    /// <param name="index">The place of the first.</param>
    /// <param name="commands">The commands.</param>
    /// <returns>Their answers as text.</returns>
    public string[] ApplyBatch(int index, IEnumerable<object> commands)
    {
        Command[] entries = [.. commands.Select((command, place) => ToCommand(index + place, command))];
        var results = new object?[entries.Length];
        try
        {
            machine.ApplyBatch(entries, results);
        }
        catch (Exception thrown)
        {
            throw new ThrownByMachineException("ApplyBatch", index, thrown);
        }

        return Array.ConvertAll(results, ValueText.Of);
    }

    /// <summary>The visible part of the state now.</summary>
    /// <param name="index">The last command that was applied.</param>
    public Sight Look(int index)
    {
        var answers = subject.Queries.Select(query => ($"answer to {ValueText.Of(query)}", Ask(query)));
        var fields = ValueText.FieldsOf(machine, subject.IgnoredFields)
            .Select(static field => ($"field {field.Name}", field.Text));
        return new Sight([.. answers, .. fields], TakeSnapshot(index, static () => { }));
    }

    /// <summary>Reads a snapshot out.</summary>
    /// <param name="index">The last command that was applied.</param>
    /// <param name="between">Done before the first block is read, and after each: later commands, for example.</param>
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
        catch (Exception thrown) when (thrown is not ThrownByMachineException)
        {
            throw new ThrownByMachineException("reading its snapshot", index, thrown);
        }
    }

    /// <summary>Hashes the state as a replica does; null if its snapshot is no <see cref="ICanonicalSnapshot"/>.</summary>
    /// <param name="index">The last command that was applied.</param>
    /// <param name="beforeReading">Runs between taking the snapshot and reading it.</param>
    public StateHash? Hash(int index, Action? beforeReading = null)
    {
        try
        {
            using var snapshot = machine.TakeSnapshot();
            if (snapshot is not ICanonicalSnapshot canonical)
            {
                return null;
            }

            beforeReading?.Invoke();
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (var block in canonical.CanonicalBlocks())
            {
                hash.AppendData(block.Span);
            }

            return new StateHash(canonical.Format, Convert.ToHexStringLower(hash.GetHashAndReset(), 0, 8));
        }
        catch (Exception thrown) when (thrown is not ThrownByMachineException)
        {
            throw new ThrownByMachineException("reading its canonical snapshot", index, thrown);
        }
    }

    /// <summary>Replaces the state by that of a snapshot.</summary>
    /// <param name="blocks">The snapshot.</param>
    /// <param name="index">The last command that is in it.</param>
    /// <param name="isOnTrial">Whether the blocks are only checked, as a leader does before a restore by hand.</param>
    public void Restore(ImmutableArray<byte[]> blocks, int index, bool isOnTrial = false)
    {
        try
        {
            using (var restore = machine.BeginRestore())
            {
                // The library uses one buffer for all blocks.
                var buffer = new byte[blocks.Max(static block => (int?)block.Length) ?? 0];
                foreach (var block in blocks)
                {
                    block.CopyTo(buffer, 0);
                    restore.Add(buffer.AsMemory(0, block.Length));
                    Array.Fill(buffer, (byte)0xEE);
                }

                if (isOnTrial)
                {
                    restore.Check();
                    return;
                }

                restore.Complete();
            }

            (machine as IRestoreObserver)?.OnRestored(index);
        }
        catch (Exception thrown)
        {
            throw new ThrownByMachineException("restoring its snapshot", index, thrown);
        }
    }

    /// <summary>Asks a query; the answer, or what was thrown, as text.</summary>
    public string Ask(object query)
    {
        try
        {
            return ValueText.Of(machine.Query(query is byte[] bytes ? new ReadOnlyMemory<byte>(bytes) : query));
        }
        catch (Exception thrown)
        {
            // As in a group: whoever asked is told, and nothing else happens.
            return $"{thrown.GetType().Name}: {thrown.Message}";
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
internal sealed record StateHash(string Format, string Hash);

/// <summary>The state machine threw where it may not.</summary>
/// <param name="where">The step that it was in.</param>
/// <param name="index">The command at which it threw, or the last one before.</param>
/// <param name="cause">Its exception.</param>
internal sealed class ThrownByMachineException(string where, int index, Exception cause)
    : Exception($"{cause.GetType().Name}: {cause.Message}", cause)
{
    public string Where => where;

    public bool IsFromApply => where.StartsWith("Apply", StringComparison.Ordinal);

    public int Index => index;
}
