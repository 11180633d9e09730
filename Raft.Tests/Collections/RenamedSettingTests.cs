using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Raft.Tests.Collections;

/// <summary>Tests that a renamed property of an options type does not silently lose its shared setting.</summary>
public sealed class RenamedSettingTests
{
    private const string Stored = "Shop:Discount=20";

    [Fact]
    public void Renamed_property_is_refused_and_each_remedy_works()
    {
        using var renamed = Bind<Renamed>().Write(Stored);
        using var declared = Bind<Declared>().Write(Stored);
        using var replaced = Bind<Replaced>().Write(Stored);

        Assert.Matches(
            """Shop:Discount.*Shop:Rebate.*ConfigurationKeyName\("Discount"\)""",
            Assert.Throws<OptionsValidationException>(renamed.Read<Renamed>).Message);
        Assert.Equal(20, renamed.Restore("Shop:Rebate=20").Read<Renamed>().Rebate);
        Assert.Equal(20, declared.Read<Declared>().Rebate);
        Assert.Equal(0, replaced.Read<Replaced>().Rebate);
    }

    [Fact]
    public void Setting_for_the_next_release_does_not_stop_a_running_process_but_a_restored_one_does()
    {
        using var host = Bind<Renamed>().Write();

        Assert.Equal(0, host.Write(Stored).Read<Renamed>().Rebate);
        Assert.Throws<OptionsValidationException>(host.Restore(Stored).Read<Renamed>);
    }

    [Fact]
    public void Setting_that_another_type_reads_or_a_later_source_hides_is_no_rename()
    {
        using var host = new SettingsHost(static (services, configuration) =>
        {
            configuration.AddInMemoryCollection([new("Shop:Banner", "own")]);
            services.Configure<Renamed>(configuration.GetSection("Shop")).AddOptions<Declared>().BindConfiguration("Shop:Staff");
        });

        host.Write("Shop:Staff:Discount=20", "Shop:Banner=shared", "Other:Discount=5");

        Assert.Equal("own", host.Read<Renamed>().Banner);
    }

    [Fact]
    public void Rollback_of_an_added_setting_is_read_although_a_property_is_computed()
    {
        using var host = Bind<Declared>().Write(Stored, "Shop:Added=1");

        Assert.Equal(80, host.Read<Declared>().Remainder);
    }

    private static SettingsHost Bind<TOptions>()
        where TOptions : class =>
        new(static (services, configuration) => services.Configure<TOptions>(configuration.GetSection("Shop")));

    public sealed class Renamed
    {
        public int Rebate { get; set; }

        public string? Banner { get; set; }
    }

    public sealed class Declared
    {
        [ConfigurationKeyName("Discount")]
        public int Rebate { get; set; }

        public int Remainder => 100 - Rebate;
    }

    [RemovedProperty("Discount")]
    public sealed class Replaced
    {
        public int Rebate { get; set; }
    }
}
