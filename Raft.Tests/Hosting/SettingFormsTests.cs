using System.Text.RegularExpressions;
using Akka.Configuration;
using Raft.Hosting;
using Raft.Settings;
using Raft.Tests.Documentation;

namespace Raft.Tests.Hosting;

/// <summary>Tests each setting in each form that docs/reference/settings.md lists for its type.</summary>
public sealed partial class SettingFormsTests
{
    private static readonly Config Reference = HostingDefaults.Config
        .WithFallback(string.Join('\n', RepositoryFiles.Lines("src/Raft.Persistence/reference.conf")))
        .WithFallback(RaftSettings.DefaultConfig());

    [Fact]
    public void Every_setting_has_a_declared_type() => Assert.Equal(
        Reference.GetConfig("raft").Leaves().Select(static leaf => leaf.Path).Except(["servers"]).Order(),
        SettingTypes.ByPath.Keys.Order());

    [Theory]
    [InlineData("Duration", nameof(SettingType.Duration))]
    [InlineData("ByteSize", nameof(SettingType.Size))]
    [InlineData("Boolean", nameof(SettingType.Boolean))]
    public void Settings_are_declared_as_they_are_read(string reader, string type)
    {
        var paths = RepositoryFiles.Code.Where(static file => file.EndsWith("Settings.cs", StringComparison.Ordinal))
            .SelectMany(RepositoryFiles.Lines)
            .Select(static line => ReaderCall().Match(line).Groups)
            .Where(call => call["reader"].Value == reader)
            .Select(static call => call["path"].Value)
            .ToList();

        Assert.NotEmpty(paths);
        Assert.All(paths, path => Assert.Equal(type, SettingTypes.ByPath[path].ToString()));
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

    private static void AssertAll<T>(SettingType type, string[] assignments, T expected, Func<Config, string, T> read)
    {
        var ofGroup = PathsOf(type).Where(static path => !ConfigurationKeys.IsShared(path));
        var paths = PathsOf(type).Concat(ofGroup.Select(static path => $"groups.stock.{path}")).ToList();

        var raft = Read(paths.SelectMany(path => assignments.Select(assignment => KeyOf(path) + assignment)));

        Assert.NotEmpty(paths);
        Assert.All(paths, path => Assert.Equal(expected, read(raft, path)));
    }

    private static IEnumerable<string> PathsOf(SettingType type) =>
        SettingTypes.ByPath.Where(setting => setting.Value == type).Select(static setting => setting.Key);

    private static string KeyOf(string path) => path.Replace("-", "", StringComparison.Ordinal).Replace('.', ':');

    private static Config Read(IEnumerable<string> settings) =>
        new SectionReader(RaftConfigurationTests.Of([.. settings]).GetSection("Raft"), "raft", ["stock"], Reference, Config.Empty)
            .Read().GetConfig("raft");

    [GeneratedRegex("""Read(?<reader>\w+)\(raft, "(?<path>[^"]+)""")]
    private static partial Regex ReaderCall();
}
