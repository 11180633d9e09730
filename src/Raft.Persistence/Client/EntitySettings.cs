using Akka.Configuration;
using Raft.Settings;

namespace Raft.Persistence.Client;

/// <summary>The section <c>raft.persistence</c>, validated. reference.conf describes each setting.</summary>
internal sealed record EntitySettings
{
    public const string Path = "raft.persistence";

    private readonly Config _section;

    /// <param name="config">The configuration of the servers' actor system, with all defaults.</param>
    /// <param name="name">The group's name without the number of partitions.</param>
    /// <param name="partitions">The number of partitions; 0 for a single, unpartitioned group.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid; the message names it.</exception>
    public EntitySettings(Config config, string name, int partitions)
    {
        _section = config.GetConfig(Path);

        // The partition count is part of the name, because servers with different counts must never form one group: some
        // would acknowledge events that they do not store.
        Group = GroupOf(name, partitions);
        Partitions = partitions;
        HasServer = !config.GetBoolean("raft.client-only");
        WriteTimeout = Duration("write-timeout");
        ReadTimeout = Duration("read-timeout");
        ResendAfter = Duration("resend-after");
        MaxCommandBytes = GroupSections.Read(config, Group, ReadMaxCommandBytes);
        RejectsChangedPayloads = Read("reject-changed-payloads", key => _section.GetBoolean(key));
        MaxWaitingBytes = Bytes("max-waiting-bytes", MaxCommandBytes, 1 << 30);
        PageBytes = Bytes("page-bytes", 1 << 10, Math.Min(MaxCommandBytes / 2, Messages.EntityLimits.MaxPageBytes));

        Check(
            ResendAfter < WriteTimeout && ResendAfter < ReadTimeout, "resend-after", ResendAfter,
            "must be below write-timeout and read-timeout");
    }

    public static Config Reference { get; } =
        ConfigurationFactory.FromResource("Raft.Persistence.reference.conf", typeof(EntitySettings).Assembly);

    /// <summary>
    /// The Raft group's name. With partitions, it names the partition map's group and includes the partition count, such as
    /// <c>entities-16</c>.
    /// </summary>
    public string Group { get; }

    public bool HasServer { get; }

    /// <summary>The number of partitions; 0 for a single, unpartitioned group.</summary>
    public int Partitions { get; }

    public TimeSpan WriteTimeout { get; }

    public TimeSpan ReadTimeout { get; }

    public TimeSpan ResendAfter { get; }

    /// <summary>The limit per group. Each batch takes all waiting writes, so a low limit yields large batches.</summary>
    public int MaxBatchesInFlight { get; init; } = 2;

    public int MaxCommandBytes { get; }

    /// <summary>The maximum total size of the entity writes in one command, in bytes.</summary>
    public int MaxWriteBytes => MaxCommandBytes - Messages.EntityLimits.AppendOverhead;

    /// <summary>Whether to check every event and snapshot, and to reject one that would be recovered with other values.</summary>
    public bool RejectsChangedPayloads { get; }

    public int MaxWaitingBytes { get; }

    public int PageBytes { get; }

    public static string GroupOf(string name, int partitions) => partitions > 0 ? $"{name}-{partitions}" : name;

    private static int ReadMaxCommandBytes(Config group)
    {
        var bytes = RaftSettingsReader.ReadByteSize(group.GetConfig("raft"), "admission.max-command-bytes", 1 << 30);
        RaftSettings.Check(bytes >= 64 << 10, "raft.admission.max-command-bytes", bytes, "entities need at least 64KiB");
        return (int)bytes;
    }

    private static void Check(bool isValid, string key, object value, string rule) =>
        RaftSettings.Check(isValid, $"{Path}.{key}", value, rule);

    private TimeSpan Duration(string key)
    {
        var duration = Read(key, path => _section.GetTimeSpan(path, allowInfinite: false));
        Check(duration > TimeSpan.Zero && duration <= TimeSpan.FromDays(1), key, duration, "must be above zero, at most a day");
        return duration;
    }

    private int Bytes(string key, int min, int max)
    {
        var bytes = Read(key, path => _section.GetByteSize(path, 0)) ?? 0;
        Check(bytes >= min && bytes <= max, key, bytes, $"use {min} to {max} bytes");
        return (int)bytes;
    }

    private T Read<T>(string key, Func<string, T> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception error)
        {
            throw new RaftConfigurationException($"{Path}.{key} = '{_section.GetValue(key)}': {error.Message}", error);
        }
    }
}
