using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Hosting;
using Raft.Persistence.Client;
using Raft.Tests.Documentation;

namespace Raft.Tests.Hosting;

/// <summary>Tests each setting in each form that docs/reference/settings.md lists for its type.</summary>
public sealed class SettingFormsTests
{
    private static readonly Config Reference = HostingDefaults.Config
        .WithFallback(string.Join('\n', RepositoryFiles.Lines("src/Raft.Persistence/reference.conf")))
        .WithFallback(RaftSettings.DefaultConfig());

    private static readonly Type[] Records = [.. RuntimeSettings.Records, typeof(EntitySettings)];

    private static readonly Dictionary<string, SettingType> Types = Reference.GetConfig("raft").Leaves()
        .Where(static leaf => leaf.Path != "servers")
        .ToDictionary(
            static leaf => leaf.Path, static leaf => ReaderOf(RaftConfigurationTests.Of()).TypeOf(leaf.Path, leaf.Value));

    /// <summary>Fails if a key is added to reference.conf without a property, which would declare its type.</summary>
    [Fact]
    public void Every_setting_has_a_declared_type()
    {
        string[] withoutProperty =
        [
            "Text: backup.encryption-key-file disk-dispatcher.executor disk-dispatcher.type group node-dispatcher.executor "
                + "node-dispatcher.type node-mailbox.mailbox-type server-id state-machine-dispatcher.executor "
                + "state-machine-dispatcher.type tls.authority",
            "Size: node-mailbox.max-bytes",
            "Integer: disk-dispatcher.dedicated-threads.count disk-dispatcher.throughput node-dispatcher.throughput "
                + "node-mailbox.max-requests state-machine-dispatcher.dedicated-threads.count "
                + "state-machine-dispatcher.throughput",
            "Boolean: backup.allow-unencrypted client-only inbound-filter.application-messages inbound-filter.enabled "
                + "ready-before-bootstrap remoting.separate-connections rescue tls.clients-in-cluster tls.insecure",
            "Choice: remoting.transport tls.clients tls.default-role tls.identities",
            "Choices: object-formats",
            "List: inbound-filter.serializers types",
            "Names: backup.encryption-key backup.except-groups",
        ];

        var found = Types.Keys.Except(SettingsBinder.SettingsOf(Records).Select(static setting => setting.Path["raft.".Length..]))
            .GroupBy(static path => Types[path])
            .OrderBy(static paths => paths.Key)
            .Select(static paths => $"{paths.Key}: {string.Join(' ', paths.Order(StringComparer.Ordinal))}");

        Assert.Equal(withoutProperty, found);
    }

    [Theory]
    [InlineData("500ms", 0.5)]
    [InlineData("5s", 5)]
    [InlineData("2m", 120)]
    [InlineData("1h", 3600)]
    [InlineData("00:00:05", 5)]
    [InlineData("23:59:59.25", 86_399.25)]
    [InlineData("1.00:00:00", 86_400)]
    public void Every_duration_accepts_every_form(string text, double seconds) =>
        AssertAll(SettingType.Duration, [$"={text}"], seconds, static (raft, path) => raft.GetTimeSpan(path).TotalSeconds);

    [Theory]
    [InlineData("64KiB", 1L << 16)]
    [InlineData("16MiB", 1L << 24)]
    [InlineData("0", 0)]
    [InlineData("4294967296", 1L << 32)]
    public void Every_size_accepts_every_form(string text, long bytes) =>
        AssertAll(SettingType.Size, [$"={text}"], bytes, static (raft, path) => raft.GetByteSize(path)!.Value);

    [Theory]
    [InlineData("true", true)]
    [InlineData("False", false)]
    public void Every_boolean_accepts_every_form(string text, bool value) =>
        AssertAll(SettingType.Boolean, [$"={text}"], value, static (raft, path) => raft.GetBoolean(path));

    [Theory]
    [InlineData("a", "=a")]
    [InlineData("a,b", ":0=a", ":1=b")]
    public void Every_list_accepts_every_form(string elements, params string[] assignments)
    {
        AssertAll(SettingType.List, assignments, elements, Join);
        AssertAll(SettingType.Choices, assignments, elements, Join);
        AssertAll(SettingType.Names, assignments, elements, static (raft, path) => raft.GetString(path));

        static string Join(Config raft, string path) => string.Join(',', raft.GetStringList(path));
    }

    [Theory]
    [InlineData(nameof(SettingType.Duration), "", "5", "00:05", "24:00:00", "-00:00:05")]
    [InlineData(nameof(SettingType.Size), "", "-1", "1.5GiB", "16EiB", "5s")]
    [InlineData(nameof(SettingType.Integer), "", "1.5", "4294967296")]
    [InlineData(nameof(SettingType.Boolean), "", "1")]
    public void Every_setting_refuses_other_forms_with_its_key(string type, params string[] texts)
    {
        foreach (var key in PathsOf(Enum.Parse<SettingType>(type)).Select(KeyOf))
        {
            Assert.All(texts, text => Assert.StartsWith(
                $"Raft:{key} = '{text}': use ",
                Assert.Throws<RaftConfigurationException>(() => Read([$"{key}={text}"])).Message,
                StringComparison.Ordinal));
        }
    }

    internal static SectionReader ReaderOf(IConfiguration root) =>
        new(root.GetSection("Raft"), "raft", ["stock"], Reference, Records, Config.Empty);

    private static void AssertAll<T>(SettingType type, string[] assignments, T expected, Func<Config, string, T> read)
    {
        var ofGroup = PathsOf(type).Where(static path => !ConfigurationKeys.IsShared(path));
        var paths = PathsOf(type).Concat(ofGroup.Select(static path => $"groups.stock.{path}")).ToList();

        var raft = Read(paths.SelectMany(path => assignments.Select(assignment => KeyOf(path) + assignment)));

        Assert.NotEmpty(paths);
        Assert.All(paths, path => Assert.Equal(expected, read(raft, path)));
    }

    private static IEnumerable<string> PathsOf(SettingType type) =>
        Types.Where(setting => setting.Value == type).Select(static setting => setting.Key);

    private static string KeyOf(string path) => path.Replace("-", "", StringComparison.Ordinal).Replace('.', ':');

    private static Config Read(IEnumerable<string> settings) =>
        ReaderOf(RaftConfigurationTests.Of([.. settings])).Read().GetConfig("raft");
}
